#pragma once

#include <memory>
#include <mutex>
#include <optional>

#include "actors/tracing/tail_sampler.hpp"
#include "actors/tracing/trace_store.hpp"
#include "runtime/modules/tracing/otlp_exporter.hpp"
#include "runtime/telemetry/metrics.hpp"
#include "runtime/telemetry/tracer.hpp"

namespace troupe::tracing {

/// Takes the spans of a node from its tracer, through the tail sampler, into the store and to the exporter. No
/// request ever waits for it. Thread-safe.
///
/// Of `tracing.memory_bytes`, the tracer has two buffers of an eighth, the tail sampler a quarter, the store three
/// eighths and the queue of the exporter one.
class trace_collector {
 public:
  struct dependencies {
    std::shared_ptr<detail::tracer> traces;
    std::shared_ptr<telemetry::metrics> metrics;
    logger log;
    exporter_setup exporter;
    std::uint64_t memory_bytes = 0;
    bool is_simulated = false;
  };
  static constexpr duration period = std::chrono::milliseconds(100);

  explicit trace_collector(dependencies deps);

  void configure(const tracing_settings& settings, const sampling_rules& sampling);
  void collect();
  void collect_if_due();

  /// The spans of this trace if it is not empty, and else those of the last time.
  [[nodiscard]] std::vector<span> find(const trace_id& trace, duration last, std::size_t max_spans);

  /// Calls `change` under the lock with each span that has ended, with some of them twice.
  void rewrite(const std::function<void(span&)>& change);

  [[nodiscard]] bool exports() const noexcept { return exporter_.has_value(); }
  /// Sends the batches that are due. Blocks.
  void export_due();
  /// Tries each batch that is left once, for two or three seconds.
  void export_rest();
  /// Why the last batch has not arrived; empty if it has.
  [[nodiscard]] std::string export_problem() const;

 private:
  void define_metrics();
  /// Returns whether it has delivered a batch.
  bool export_batch(bool is_last);

  const dependencies deps_;
  std::mutex export_lock_;  // It is taken before the other one.
  std::optional<otlp_exporter> exporter_;
  mutable std::mutex lock_;  // of all that follows
  time_point last_collection_;
  duration wall_clock_offset_{0};
  std::vector<span> batch_;
  tail_sampler tail_;
  trace_store store_;
  export_queue queue_;
  std::uint64_t kept_spans_ = 0;
  std::uint64_t spans_of_full_traces_ = 0;
  std::string export_problem_;
};

}  // namespace troupe::tracing
