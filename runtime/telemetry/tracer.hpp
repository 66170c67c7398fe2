#pragma once

#include <troupe/module/thread_clock.hpp>
#include <troupe/support/thread_stripe.hpp>

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <vector>

#include "messages/span.hpp"
#include "runtime/telemetry/brief_ring.hpp"
#include "runtime/telemetry/head_sampler.hpp"

namespace troupe::detail {

/// Where the parts of a node record their spans. Every node has one, which is off until a module sets the
/// sampling by a `span_feed`. Recording never waits for that: what does not fit is dropped and
/// counted. It may outlive the node. Thread-safe: each thread records into a stripe, so calls share no lock.
class tracer : public std::enable_shared_from_this<tracer> {
 public:
  static constexpr std::size_t max_operations = 10'000;   // All further ones are called "other".
  static constexpr std::size_t max_kept_traces = 10'000;  // that wait to be sent or taken

  /// The spans that other readers have taken, and this one not yet.
  struct backlog {
    std::size_t max_bytes = 0;
    std::size_t bytes = 0;
    std::vector<tracing::span> spans = {};
    std::atomic<std::uint64_t> dropped = 0;
  };

  /// `seed` must differ between nodes, and between their starts. With `is_simulated`, the ids and the order of spans
  /// do not depend on the thread.
  tracer(std::shared_ptr<const thread_clock> clock, std::uint64_t seed, tracing::resource process,
         bool is_simulated = false);

  [[nodiscard]] const tracing::resource& process() const noexcept { return *process_; }
  /// To be called before anybody reads spans.
  void describe(tracing::resource process) { *process_ = std::move(process); }
  /// `observer` sees what is passed to `note_kept`.
  void observe_kept(std::function<void(const tracing::span&)> observer) {
    kept_observer_ = std::move(observer);
  }
  void note_kept(const tracing::span& kept) const {
    if (kept_observer_) kept_observer_(kept);
  }
  // The next two are for simulations, where a task that collects spans would change the order of events.
  /// `observer` sees each span that is recorded.
  void observe(std::function<void(const tracing::span&)> observer) {
    observer_ = std::move(observer);
  }
  /// `collect` is called before spans are recorded, and before kept traces go to the members.
  void collect_by(std::function<void()> collect) { collectors_.push_back(std::move(collect)); }
  /// With `max_bytes` 0, only the observer gets the spans.
  void configure(const tracing::sampling_rules& rules, std::size_t max_bytes);
  void set_sampling(const tracing::sampling_rules& rules);
  /// Makes room for at least `max_bytes`. The reader is removed when its backlog is released.
  [[nodiscard]] std::shared_ptr<backlog> add_reader(std::size_t max_bytes, bool takes_brief_calls);

  [[nodiscard]] bool is_on() const noexcept { return is_on_.load(std::memory_order_relaxed); }
  /// False if `begin` would neither record nor decide anything.
  [[nodiscard]] bool wants(const trace_id& trace) const noexcept {
    const trace_position& position = trace.position;
    return is_on() && (!position.is_decided || position.is_recorded() ||
                       position.origin == trace_position::source::foreign);
  }
  [[nodiscard]] time_point now() const { return clock_->now(); }

  /// Returns the operation with this key, which `make` describes the first time. It lives as long as this
  /// object.
  [[nodiscard]] const tracing::operation& operation_of(
      std::string_view key, const std::function<tracing::operation()>& make);

  /// For a request that is rejected before it has got its ids.
  [[nodiscard]] trace_id new_trace_id() noexcept { return {new_span_id(), new_span_id()}; }
  /// Asks the sampler if the trace enters here, and moves `trace` to the new span. Returns `nullopt` if that
  /// is not recorded.
  [[nodiscard]] std::optional<tracing::span> begin(const tracing::operation& source,
                                                   trace_id& trace, time_point start);
  /// A span below one that this node has begun.
  [[nodiscard]] tracing::span child_of(const tracing::span& parent,
                                       const tracing::operation& source, duration start);
  /// Moves from the spans.
  void record(std::span<tracing::span> ended);
  void record(tracing::span ended) { record({&ended, 1}); }

  /// Exchanges the spans since the last call for the memory of `spans`, which must be empty. Those of one thread
  /// keep their order, and no span comes in a later call than one that was recorded after it.
  void take(std::vector<tracing::span>& spans);
  /// The same for one of several readers. The others get copies.
  void take(backlog& reader, std::vector<tracing::span>& spans);
  [[nodiscard]] std::uint64_t dropped() const;

  /// Whether a `brief_call` may stand for spans: only a reader that takes those would see them.
  [[nodiscard]] bool takes_brief_calls() const noexcept {
    return takes_brief_calls_.load(std::memory_order_relaxed) && !observer_;
  }
  /// For one of so many threads of the pool. It lives as long as this object.
  [[nodiscard]] tracing::brief_ring& ring_of(std::size_t thread, std::size_t threads);
  void take(std::vector<tracing::brief_call>& calls);

  /// The traces that this node keeps, on their way to the cluster, and those that come from it.
  enum class direction : std::uint8_t { to_members, from_members };
  void pass_kept(direction way, const std::vector<tracing::kept_trace>& traces);
  [[nodiscard]] std::vector<tracing::kept_trace> take_kept(direction way, std::size_t max_count);

 private:
  struct alignas(cache_line_bytes) stripe {
    std::atomic<std::uint64_t> span_count = 0;  // It begins far from that of each other stripe.
    std::mutex lock;                            // of all that follows
    std::vector<tracing::span> ended;
    std::size_t free_bytes = 0;                                        // reserved, and not used yet
    std::map<std::string_view, const tracing::operation*> operations;  // a cache of `operations_`
  };

  [[nodiscard]] stripe& own_stripe() noexcept {
    return stripes_[is_simulated_ ? 0 : thread_stripe()];
  }
  /// Raises `free_bytes` to at least `bytes`, if the limit allows it. Needs the lock of the stripe.
  [[nodiscard]] bool reserve(stripe& own, std::size_t bytes, bool has_failed);
  [[nodiscard]] std::uint64_t new_span_id() noexcept;
  void collect() const {
    for (const auto& collector : collectors_) collector();
  }

  const std::shared_ptr<const thread_clock> clock_;
  const std::uint64_t seed_;
  const bool is_simulated_;
  std::vector<stripe> stripes_;
  const std::shared_ptr<tracing::resource> process_;
  std::function<void(const tracing::span&)> observer_;
  std::function<void(const tracing::span&)> kept_observer_;
  std::vector<std::function<void()>> collectors_;
  std::mutex readers_lock_;  // also of their backlogs. Recording never takes it.
  std::vector<std::weak_ptr<backlog>> readers_;
  std::atomic<bool> is_on_ = false;
  tracing::head_sampler sampler_;
  std::atomic<std::size_t> max_bytes_ = 0;
  std::atomic<std::size_t> reserved_bytes_ = 0;  // by all stripes
  std::atomic<std::uint64_t> dropped_ = 0;
  std::atomic<bool> takes_brief_calls_ = false;
  mutable std::mutex rings_lock_;
  std::map<std::size_t, tracing::brief_ring> rings_;
  std::mutex lock_;  // of all that follows
  std::map<std::string, tracing::operation, std::less<>> operations_;
  std::map<direction, std::vector<tracing::kept_trace>> kept_;
};

/// Begins a span below the call that this thread handles, if that is recorded.
[[nodiscard]] trace_span span_in_running_call(std::string_view key,
                                              const std::function<tracing::operation()>& make);

}  // namespace troupe::detail
