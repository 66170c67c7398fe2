// The part of `session` that reads pipes and interfaces. docs/inputs.md, "Streams", describes it.
#include "runtime/cli/output.hpp"
#include "runtime/cli/packet_stream.hpp"
#include "runtime/cli/report/formatting.hpp"
#include "runtime/cli/session.hpp"

namespace troupe::cli {
namespace {

using namespace std::chrono_literals;

constexpr duration window_time = 200ms;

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

result<ingest::packet_input> open_stream(const std::string& path, const live_source& source,
                                         const std::stop_token& stop) {
  if (!source.interface.empty()) {
    auto packets = ingest::open_interface(source.interface, source.filter, stop);
    if (!packets) return packets.error();
    return ingest::packet_input{{}, nullptr, *std::move(packets)};
  }
  auto pipe = ingest::open_file(path, {}, stop);
  if (!pipe) return pipe.error();
  return ingest::open_input(*std::move(pipe), input_name(path), 0);
}

}  // namespace

result<ingest_result> session::read_stream(const std::string& path, const ingest_options& options,
                                           result_sink& sink) {
  packet_stream stream(
      [&](const std::stop_token& stop) { return open_stream(path, parameters_.live, stop); });
  ingest::group_collector collector(input_name(path), options);
  ingest::tally unused_in_windows;
  progress_line line(io_, started_);
  liveness pace;
  rolling_memory recent;
  for (std::uint64_t bytes = 0; auto batch = stream.take(window_time);) {
    const auto now = std::chrono::steady_clock::now();
    batch->pass_to(collector);
    pace.add(*batch, now);
    bytes += batch->used_bytes();
    if (sink.while_live() == live_output::reports) recent.add(*std::move(batch));
    if (interrupted() || fatal_error_ || sink.abandoned()) {
      stream.stop();
    } else if (!pace.is_live() || sink.while_live() == live_output::none) {
      line.show_reading(base_name(path), bytes, 0, now);
    } else if (sink.while_live() == live_output::flows) {
      line.clear();
      const ingest_result window{collector.take_groups(), {}};
      for (const auto& group : window.groups) unused_in_windows.add(group->unused);
      report_interim(path, window, sink);
    } else if (recent.is_due(now)) {
      line.clear();
      report_interim(path, recent.collect(input_name(path), options, now), sink);
    }
  }
  if (!stream.report()) return stream.report().error();
  auto collected = collector.finish(*stream.report());
  for (const auto& unused : unused_in_windows.records())
    collected.report.notes.push_back("not used: " + unused_text(unused));
  // A signal is the normal end of a live stream. A second one stops the last report.
  if ((pace.is_live() || !parameters_.live.interface.empty()) && interrupted()) {
    signal_.clear();
    collected.report.problem.clear();
  }
  if (collected.groups.empty() && !(pace.is_live() && counts_.done > 0))
    return ingest::nothing_usable(input_name(path), collected.report);
  return collected;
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
    if (!has_work(*group)) continue;
    const wire::group_result answer{
        group, discover_group(path, group, 0, groups.size(),
                              names_flows ? parameters_.budget
                                          : std::min<duration>(parameters_.budget, 500ms))};
    if (fatal_error_) return;
    const auto output_error = sink.add(answer);
    if (names_flows) count_outcome(path, answer, output_error);
  }
}

}  // namespace troupe::cli
