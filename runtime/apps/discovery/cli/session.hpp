#pragma once

#include <troupe/interface.hpp>

#include <memory>
#include <set>
#include <string>
#include <vector>

#include <troupe/discovery.hpp>
#include <troupe/discovery/capture.hpp>
#include <troupe/discovery/request.hpp>
#include <troupe/discovery/stored_format.hpp>
#include <troupe/options.hpp>
#include <troupe/result.hpp>
#include "actors/apps/discovery/pipeline/grammar/grammar_model.hpp"
#include "runtime/apps/discovery/additions.hpp"
#include "runtime/apps/discovery/cli/hints.hpp"
#include "runtime/apps/discovery/cli/progress_line.hpp"
#include "runtime/apps/discovery/wire/discover_response.hpp"
#include "runtime/cli/console.hpp"

namespace troupe {
struct finding;
}  // namespace troupe

namespace troupe::cli {

/// What a sink writes while a live stream goes on.
enum class live_output : std::uint8_t {
  none,     // It has one result, at the end.
  flows,    // Each packet is passed on once.
  reports,  // The latest packets are analysed again and again, and all of them at the end.
};

/// Writes the results of a command. There is one implementation for each --format.
class result_sink : public interface {
 public:
  /// Called after an input was read and before its groups are added. Returns an error if the output
  /// could not hold the results of this input.
  [[nodiscard]] virtual error begin(const std::string& path, const ingest_result& input) = 0;
  /// Adds one group. Its outcome is a result, an error, or a null result if the group has no
  /// payload. Returns an error, with the reason, if the output contains nothing of the group.
  [[nodiscard]] virtual error add(const wire::group_result& group) = 0;
  /// Called after the last group of an input. `error` says why the results are incomplete, if they
  /// are.
  virtual void end(const error& error) = 0;
  /// Called instead of `begin` for an input of which nothing could be read.
  virtual void reject(const std::string& path, const error& error) = 0;
  /// Called after the last input. If `has_results` is false, the report of an earlier run stays in
  /// place. The error says what could not be written.
  [[nodiscard]] virtual error finish(bool has_results) = 0;
  [[nodiscard]] virtual live_output while_live() const { return live_output::none; }
  /// Called before groups of a live stream are added. `begin` follows when the stream has ended.
  virtual void begin_interim(const std::string& /*path*/, std::uint64_t /*packets*/) {}
  /// Returns the part of a group about which the sink wants a result.
  [[nodiscard]] virtual traffic_group_ptr unreported_part(const traffic_group_ptr& group) {
    return group;
  }
  /// Called before the first input if findings are kept, for a sink that has some of its own.
  virtual void report_findings_to(const std::function<void(finding)>& /*report*/) {}
  /// If false, it gets only the inner groups that --group names, because more groups would change its form.
  [[nodiscard]] virtual bool takes_inner_groups() const { return true; }
  /// Whether the output itself lists the parts of the input that were not used.
  [[nodiscard]] virtual bool shows_unused() const { return false; }
  /// Whether the reader of the output has gone away.
  [[nodiscard]] virtual bool abandoned() const = 0;
};

/// A network interface to capture on, instead of reading files.
struct live_source {
  std::string interface;  // empty means none
  std::string filter;
};

/// Returns the name of an input for error messages.
[[nodiscard]] inline std::string input_name(const std::string& path) {
  return path == "-" ? "standard input" : path;
}

/// What to discover in each group, and how.
struct discovery_parameters {
  quality_mode mode = quality_mode::accurate;
  validation_level level = validation_level::standard;
  duration budget = std::chrono::seconds(60);
  std::uint64_t seed = 0;
  // Empty means all stages.
  std::vector<stage_id> only_stages;
  // Names of the groups to look at. Empty means all groups.
  std::vector<std::string> groups;
  std::vector<field_hint> hints;
  live_source live;
  log_options log;
  // The formats to refine. Null means that formats are discovered anew.
  std::shared_ptr<const std::vector<stored_format>> stored;
  // The weights for refining.
  std::shared_ptr<const grammar::grammar_model> grammar;
  detail::addition_steps additions = {};
  signals::stated_signals signals = {};
  bool opens_layers = true;
  // Whether the output is the file of `stored`. It is then written only if all of them are refined.
  bool replaces_stored = false;
};

/// Processes inputs one after another: reads an input, then runs discovery on each of its groups. A
/// node inside this process, started for the first group, does this unless a stored format is
/// refined. Only one input is in memory at a time.
class session {
 public:
  session(console& io, options settings, discovery_parameters parameters);
  ~session();

  [[nodiscard]] exit_code run(const std::vector<std::string>& files, result_sink& sink);

 private:
  struct counts {
    std::size_t done = 0;
    std::size_t rejected = 0;
    std::size_t timed_out = 0;
  };

  [[nodiscard]] exit_code process_inputs(const std::vector<std::string>& files, result_sink& sink);
  void process_input(const std::string& path, result_sink& sink);
  [[nodiscard]] result<ingest_result> read_stream(const std::string& path,
                                                  const ingest_options& options, result_sink& sink);
  struct stream_state;
  void report_if_due(stream_state& state, result_sink& sink);
  void report_interim(const std::string& path, const ingest_result& recent, result_sink& sink);
  [[nodiscard]] bool has_work(const traffic_group& group) const;
  void process_groups(const std::string& path, const ingest_result& input, result_sink& sink);
  [[nodiscard]] std::vector<traffic_group_ptr> select_groups(const ingest_result& input);
  void drop_unwanted_layers(const std::string& path, std::vector<traffic_group_ptr>& groups,
                            const result_sink& sink);
  /// Runs discovery on the groups and passes the results to `sink`. Returns how many groups were
  /// processed before a signal arrived.
  [[nodiscard]] std::size_t discover_groups(const std::string& path,
                                            const std::vector<traffic_group_ptr>& groups,
                                            result_sink& sink);
  /// Runs discovery on a group, and the steps of the additions.
  [[nodiscard]] wire::group_result analyse_group(const std::string& path,
                                                 const traffic_group_ptr& group,
                                                 std::size_t groups_done, std::size_t groups,
                                                 duration budget);
  [[nodiscard]] result<discovery_result_ptr> discover_group(const std::string& path,
                                                            const traffic_group_ptr& group,
                                                            std::size_t groups_done,
                                                            std::size_t groups, duration budget);
  [[nodiscard]] result<discovery_result_ptr> refine(const std::string& path,
                                                    const traffic_group_ptr& group,
                                                    bool is_only_group);
  void count_outcome(const std::string& path, const wire::group_result& answer,
                     const error& output_error);
  void report_unused(const std::string& path, const ingest_result& input, const result_sink& sink);
  void check_unrefined_formats();
  [[nodiscard]] exit_code check_group_names();
  [[nodiscard]] error start_node();
  [[nodiscard]] bool interrupted();
  [[nodiscard]] exit_code final_exit_code() const;

  console& io_;
  options settings_;
  discovery_parameters parameters_;
  hint_usage hint_usage_;
  time_point started_;
  std::unique_ptr<discovery_node> node_;
  std::function<void(finding)> report_;  // empty unless findings are kept
  counts counts_;
  // Names of the groups of all inputs. Filled only if the user chose groups by name.
  std::set<std::string> group_names_;
  // Groups of the stored formats that are in the result.
  std::set<std::string> refined_names_;
  // Set if the node did not start or the output cannot be written.
  error fatal_error_;
  // Name of the signal that asked to stop, or empty.
  std::string signal_;
  // For messages, such as " after 3 of 9 groups of x.pcap".
  std::string stop_position_;
};

}  // namespace troupe::cli
