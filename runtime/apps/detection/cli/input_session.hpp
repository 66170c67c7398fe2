#pragma once

#include "actors/apps/detection/pipeline.hpp"
#include "runtime/apps/detection/cli/detect_request.hpp"
#include "runtime/apps/detection/input/traffic_input.hpp"

namespace troupe::detection {

/// Reads the inputs of a command into pipelines. It shows progress, stops at a signal, and reports what
/// could not be used.
class input_session {
 public:
  using packet_sink = decltype(input_options::on_packet);

  /// `request` and `io` must outlive the session.
  input_session(const detect_request& request, cli::console& io) : request_(request), io_(io) {}

  /// Loads the configuration and the classifier. Call it first. With `has_engines`, the
  /// settings also get the active versions of their models.
  [[nodiscard]] error load(bool has_engines = false);
  [[nodiscard]] const options& settings() const { return settings_; }
  [[nodiscard]] const std::vector<network>& home() const { return home_; }
  [[nodiscard]] const time_zone& zone() const { return zone_; }
  [[nodiscard]] const protocol_namer& namer() const { return namer_; }

  /// Returns the names of the inputs, in groups that share a pipeline.
  [[nodiscard]] std::vector<std::vector<std::string>> recordings() const;
  /// A folder stands for the files in it. Returns the format and the sums, or `nullopt` if no input could be used.
  std::optional<input_report> read(const std::vector<std::string>& names, pipeline& flows,
                                   const packet_sink& on_packet = {});
  [[nodiscard]] cli::exit_code outcome() const;
  /// For what the caller has reported and gone on without.
  void note_failure() { has_failure_ = true; }
  [[nodiscard]] bool was_stopped() const { return stop_.stop_requested(); }

 private:
  [[nodiscard]] result<input_report> read_input(const std::string& name, pipeline& flows,
                                                const packet_sink& on_packet,
                                                const input_options& part);
  [[nodiscard]] std::vector<std::string> files_in(const std::string& name);
  /// Returns each file, and whether it was found in a folder.
  [[nodiscard]] std::vector<std::pair<std::string, bool>> files_of(
      const std::vector<std::string>& names);
  void look_for_signal();
  void add_input(const std::string& name, const result<input_report>& report, bool needs_flows,
                 std::optional<input_report>& sums);
  void ask_suricata(const std::string& name, bool is_in_folder);
  void pass_on(flow_record&& record, pipeline& flows);
  void pass_on_alerts(traffic_time until, pipeline& flows);
  void report_losses(const std::string& name, const input_report& report);

  const detect_request& request_;
  cli::console& io_;
  options settings_;
  std::vector<network> home_;
  time_zone zone_;
  protocol_namer namer_;
  std::stop_source stop_;
  std::vector<flow_record> alerts_;  // of Suricata that wait for their turn, the earliest last
  bool has_result_ = false;
  bool has_failure_ = false;
};

/// Returns a line for the beginning of a report if more than 1 % of the input was not used, or else nothing.
[[nodiscard]] std::string shortfall_text(const input_report& sums);

}  // namespace troupe::detection
