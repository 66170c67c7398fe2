#pragma once

#include <troupe/module.hpp>
#include <troupe/rng.hpp>
#include <troupe/span_feed.hpp>

#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <unordered_map>

#include "actors/modules/tracing/tail_sampler.hpp"
#include "actors/modules/tracing/trace_store.hpp"
#include "actors/modules/tracing/waiting_brief_calls.hpp"
#include "runtime/modules/tracing/otlp_exporter.hpp"
#include "runtime/shared/failure_spans.hpp"

namespace troupe::tracing {

/// Takes the spans of a node from a feed, through the tail sampler, into the store and the queue of the
/// exporter. No request ever waits for it. Thread-safe.
///
/// Of `tracing.memory_bytes`, the feed has two buffers of an eighth, the tail sampler a quarter, the store three
/// eighths and the queue of the exporter one. The batch that is being collected is a copy of one buffer. Brief calls wait in
/// what the tail sampler leaves, and at least in an eighth.
class trace_collector {
 public:
  static constexpr duration period = std::chrono::milliseconds(100);

  /// For `on_simulated_step`, see `span_feed_options`.
  trace_collector(const module_context& node, const exporter_setup& exporter,
                  std::uint64_t memory_bytes, std::function<void()> on_simulated_step);

  /// To be called before anybody reads spans.
  void describe(resource process) { *process_ = std::move(process); }
  void configure(const tracing_settings& settings, const sampling_rules& sampling);
  void collect();
  void collect_if_due();

  /// This trace if it is not empty, and else those of the last time, the latest first.
  [[nodiscard]] std::vector<shared_trace> find(const trace_id& trace, duration last);

  /// Calls `change` under the lock with each span that has ended, with some of them twice.
  void rewrite(const std::function<void(span&)>& change);

  [[nodiscard]] bool exports() const noexcept { return exports_; }
  /// See `export_queue`. A batch stays there until `end_batch` has its outcome.
  [[nodiscard]] std::vector<span> next_batch(bool is_last);
  void end_batch(const otlp_exporter::outcome& outcome);
  /// Counts and logs what has not been exported.
  void abandon_export();
  /// Why the last batch has not arrived; empty if it has.
  [[nodiscard]] std::string export_problem() const;

 private:
  void define_metrics();
  void renew();
  void add_to_batch(const ended_span& ended);
  void sample_batch(const std::vector<kept_trace>& from_members, time_point now);
  [[nodiscard]] duration current_offset() const;

  const module_context node_;
  const std::unique_ptr<detail::collector_feed> feed_;
  const std::shared_ptr<resource> process_;
  const std::uint64_t memory_bytes_;
  const bool exports_;
  // Of all that follows, because `tracing_handle` and an erasure answer at once, and a simulation runs no worker
  // for tracing.
  mutable std::mutex lock_;
  bool is_half_written_ = false;  // An exception has ended a collection.
  tail_sampler::rules tail_rules_;
  time_point last_collection_;
  duration wall_clock_offset_;
  rng jitter_;
  std::deque<operation> operations_;  // by their numbers in the feed
  std::unordered_map<const operation*, std::uint32_t> numbers_;
  std::vector<span> batch_;
  tail_sampler tail_;
  waiting_brief_calls brief_calls_;
  trace_store store_;
  export_queue queue_;
  std::uint64_t kept_spans_ = 0;
  std::uint64_t spans_of_full_traces_ = 0;
  std::string export_problem_;
};

/// In a simulation the result collects by itself, and then calls `after_step`.
[[nodiscard]] std::shared_ptr<trace_collector> make_collector(
    const module_context& node, const exporter_setup& exporter, std::uint64_t memory_bytes,
    const std::function<void(trace_collector&)>& after_step = {});

}  // namespace troupe::tracing
