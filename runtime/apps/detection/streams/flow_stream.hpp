#pragma once

#include "actors/apps/detection/baseline/baseline_monitor.hpp"
#include "actors/apps/detection/records/record_order.hpp"
#include "runtime/apps/detection/streams/stream_parts.hpp"

namespace troupe::detection {

/// The readers and the pipeline of one input without an end. It lives on one worker, and other threads reach it
/// by its `address`.
class flow_stream {
 public:
  /// `post` is that of the worker. `on_flow` sees the end of each flow and the time of each message. It may be empty.
  flow_stream(stream_parts parts, std::string input, const stream_post& post,
              std::function<void(traffic_time)> on_flow = {});
  flow_stream(const flow_stream&) = delete;
  flow_stream& operator=(const flow_stream&) = delete;
  ~flow_stream();

  // sFlow has no date, and gets `arrival`. An error is counted as well. The readable parts of such a value are used.
  [[nodiscard]] error read_netflow(byte_view message, const std::string& exporter,
                                   std::optional<traffic_time> arrival);
  /// NetFlow, lines of a flow log, messages as JSONL, or a capture.
  [[nodiscard]] error read_any(std::string_view value, const std::string& exporter,
                               std::optional<traffic_time> arrival);
  /// Takes the flows of followed logs, and what could not be used of them. The next evaluation reports them.
  void read_logs(std::span<const flow_record> flows, const stream_counts& losses);
  /// Holds the flows that wait for their other direction.
  [[nodiscard]] flow_pairing& pairing() noexcept { return records_.pairing(); }

  /// Returns the incidents that have opened since the last call. Call it at least once a second.
  [[nodiscard]] std::vector<incident> evaluate(time_point now, bool is_last = false);
  /// Passes one of them on to `on_alert`.
  void alert(const incident& opened) const;
  /// All before this position is evaluated and has alerted.
  void reach(position_writer position) { address_->position->set(std::move(position)); }
  [[nodiscard]] const std::string& input() const noexcept { return input_; }

  [[nodiscard]] const std::shared_ptr<stream_address>& address() const noexcept { return address_; }
  [[nodiscard]] const pipeline& flows() const noexcept { return pipeline_; }
  void forget(const erasure& request);
  void restore(const network_past& past) { pipeline_.restore(past); }

 private:
  [[nodiscard]] pipeline_options own_options();
  [[nodiscard]] bool is_erased(const flow_record& flow) const;
  void add(flow_record&& flow);
  [[nodiscard]] error read_lines(std::string_view text);
  [[nodiscard]] error read_packets(byte_view bytes);
  error counted(error problem);
  void report(bool is_open);
  void unlist();

  stream_parts parts_;
  std::string input_;
  std::function<void(traffic_time)> on_flow_;
  pipeline pipeline_;
  record_order records_;
  std::optional<baseline_monitor> monitor_;
  silence_list silences_;
  published<erased_subjects>::version erased_;  // null for NetFlow, which is never read again
  std::vector<std::uint64_t>
      recent_flows_;  // a table of fingerprints, in which a newer one replaces an older
  std::vector<incident> opened_;
  stream_counts counts_;
  stream_counts reported_;
  bool has_warned_ = false;  // of clocks that differ
  time_point next_report_;
  std::optional<time_point> quiet_since_;
  std::promise<void> end_;
  std::shared_ptr<stream_address> address_;
};

}  // namespace troupe::detection
