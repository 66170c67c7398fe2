// The part of `session` that reads pipes and interfaces. docs/guides/inputs.md, "Streams", describes it.
#include "runtime/apps/discovery/cli/packet_stream.hpp"
#include "runtime/apps/discovery/cli/report/formatting.hpp"
#include "runtime/apps/discovery/cli/session.hpp"
#include "runtime/cli/output.hpp"

namespace troupe::cli {

using namespace std::chrono_literals;

constexpr duration window_time = 200ms;
constexpr std::size_t window_flows =
    40'000;  // With one more batch they are still within the limit of flows.

// A file that is piped in has old packets and no pauses. It is reported once, like any file.
class liveness {
 public:
  void add(const packet_batch& batch, time_point now) {
    if (!first_packet_ && batch.size() > 0) first_packet_ = now;
    if (!first_packet_ || now - *first_packet_ < window_time) return;
    is_live_ = is_live_ || batch.size() == 0 ||
               std::chrono::abs(std::chrono::system_clock::now().time_since_epoch() -
                                batch.latest_time()) < 10s;
  }

  [[nodiscard]] bool is_live() const { return is_live_; }

 private:
  std::optional<time_point> first_packet_;
  bool is_live_ = false;
};

// The latest packets, for reports at intervals that double up to half a minute.
class rolling_memory {
 public:
  void add(packet_batch batch) {
    constexpr std::size_t max_bytes = std::size_t{8} << 20U;
    if (batch.size() == 0) return;
    has_news_ = true;
    bytes_ += batches_.emplace_back(std::move(batch)).used_bytes();
    for (; bytes_ > max_bytes; batches_.pop_front()) bytes_ -= batches_.front().used_bytes();
  }

  [[nodiscard]] bool is_due(time_point now) const { return has_news_ && now >= next_report_; }

  [[nodiscard]] ingest_result collect(const std::string& name, const ingest_options& options,
                                      time_point now) {
    has_news_ = false;
    interval_ = std::min<duration>(2 * interval_, 30s);
    next_report_ = now + interval_;
    ingest::group_collector collector(name, options);
    ingest_report report;
    for (const auto& batch : batches_) {
      batch.pass_to(collector);
      report.packets += batch.size();
    }
    return collector.finish(std::move(report));
  }

 private:
  std::deque<packet_batch> batches_;
  std::size_t bytes_ = 0;
  bool has_news_ = false;
  duration interval_ = 1s;
  time_point next_report_;
};

namespace {

result<ingest::packet_input> open_stream(const std::string& path, const live_source& source,
                                         const log_options& log, const std::stop_token& stop) {
  if (!source.interface.empty()) {
    auto packets = ingest::open_interface(source.interface, source.filter, stop);
    if (!packets) return packets.error();
    return ingest::packet_input{{}, nullptr, *std::move(packets)};
  }
  auto pipe = ingest::open_file(path, {}, stop);
  if (!pipe) return pipe.error();
  return ingest::open_input(*std::move(pipe), input_name(path), 0, log);
}

}  // namespace

struct session::stream_state {
  const std::string& path;
  const ingest_options& options;
  std::uint64_t file_bytes;  // 0 for a pipe or an interface
  progress_line line;
  ingest::group_collector collector{input_name(path), options};
  std::uint64_t read_bytes = 0;
  liveness pace = {};
  rolling_memory recent = {};
  ingest::tally unused_in_windows = {};
  bool has_named_flows = false;

  void add(packet_batch batch, live_output output) {
    batch.pass_to(collector);
    read_bytes += batch.file_bytes();
    if (file_bytes == 0) pace.add(batch, std::chrono::steady_clock::now());
    if (output == live_output::reports) recent.add(std::move(batch));
  }
};

result<ingest_result> session::read_stream(const std::string& path, const ingest_options& options,
                                           result_sink& sink) {
  const bool is_interface = !parameters_.live.interface.empty();
  stream_state state{.path = path,
                     .options = options,
                     .file_bytes = is_interface ? 0 : size_of_file(path),
                     .line = progress_line(io_, started_)};
  packet_stream stream(
      [&](const std::stop_token& stop) {
        return open_stream(path, parameters_.live, options.log, stop);
      },
      (state.file_bytes > 0 ? 4U : 64U) << 20U);
  while (auto batch = stream.take(window_time)) {
    state.add(std::move(*batch), sink.while_live());
    if (interrupted() || fatal_error_ || sink.abandoned()) {
      stream.stop();
    } else {
      report_if_due(state, sink);
    }
  }
  if (!stream.report()) return stream.report().error();
  auto collected = state.collector.finish(*stream.report(), stream.frames());
  for (const auto& unused : state.unused_in_windows.records())
    collected.report.notes.push_back("not used: " + unused_text(unused));
  // A signal is the normal end of a live stream. A second one stops the last report.
  if ((state.pace.is_live() || is_interface) && interrupted()) {
    signal_.clear();
    collected.report.problem.clear();
  }
  if (collected.groups.empty() && !state.has_named_flows)
    return ingest::nothing_usable(input_name(path), collected.report);
  return collected;
}

void session::report_if_due(stream_state& state, result_sink& sink) {
  const auto now = std::chrono::steady_clock::now();
  const auto output = sink.while_live();
  if (output == live_output::flows &&
      (state.pace.is_live() || state.collector.flow_count() > window_flows)) {
    state.line.clear();
    const ingest_result window{state.collector.take_groups(), {}};
    for (const auto& group : window.groups) state.unused_in_windows.add(group->unused);
    state.has_named_flows = state.has_named_flows || !window.groups.empty();
    report_interim(state.path, window, sink);
  } else if (!state.pace.is_live() || output == live_output::none) {
    // A compressed file has more bytes of packets than its size.
    state.line.show_reading(base_name(state.path), state.read_bytes,
                            state.read_bytes <= state.file_bytes ? state.file_bytes : 0, now);
  } else if (state.recent.is_due(now)) {
    state.line.clear();
    report_interim(state.path, state.recent.collect(input_name(state.path), state.options, now),
                   sink);
  }
}

// Packets pile up meanwhile, so a report has only the largest groups, and little time for each.
void session::report_interim(const std::string& path, const ingest_result& recent,
                             result_sink& sink) {
  constexpr std::size_t max_reported_groups = 4;
  const bool names_flows = sink.while_live() == live_output::flows;
  auto groups = select_groups(recent);
  if (!names_flows && groups.size() > max_reported_groups) groups.resize(max_reported_groups);
  sink.begin_interim(path, recent.report.packets);
  for (const auto& window : groups) {
    const auto group = sink.unreported_part(window);
    if (!has_work(*group)) {
      if (names_flows) ++counts_.done;
      continue;
    }
    // Packets that are analysed again at the end have their findings then.
    const auto report = std::exchange(report_, names_flows ? report_ : nullptr);
    const wire::group_result answer = analyse_group(
        path, group, 0, groups.size(),
        names_flows ? parameters_.budget : std::min<duration>(parameters_.budget, 500ms));
    report_ = report;
    if (fatal_error_) return;
    const auto output_error = sink.add(answer);
    if (names_flows) count_outcome(path, answer, output_error);
  }
}

}  // namespace troupe::cli
