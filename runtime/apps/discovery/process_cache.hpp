#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "runtime/apps/discovery/answer_cache.hpp"

namespace troupe::detail {

/// Answers repeated requests on the caller's own thread, before any actor is involved. This takes
/// about 5 us. A caller that waits for actors needs two wake-ups of threads, which take about 70 us
/// (see docs/decisions/0006). Stores and drops answers like `answer_cache`. Thread-safe.
class process_cache {
 public:
  /// `now` returns the current time. It is called after the lock was taken, because waiting for the
  /// lock takes time.
  process_cache(cache::result_cache::options limits, std::uint64_t model_version,
                std::shared_ptr<const std::atomic<std::uint64_t>> invalidations,
                std::function<time_point()> now)
      : now_(std::move(now)), cache_(limits, model_version, std::move(invalidations)) {}

  [[nodiscard]] std::optional<discovery_result_ptr> find(const coordinator_job& job) {
    const auto found = look_up(job);
    if (!found) return std::nullopt;
    return answer_cache::answer(*found, job, now_());
  }

  void keep(const coordinator_job& job, const discovery_result_ptr& answer) {
    auto entry = cache_.entry_for(job, answer);  // needs no lock: it reads only what never changes
    if (!entry) return;
    const std::lock_guard hold(lock_);
    cache_.forget_if_invalidated(now_);
    cache_.insert(job, *std::move(entry), now_());
  }

  /// Counts an answer from this cache. Returns true for the first one since `take_repeats`: the
  /// caller must then notify the ingress, which takes the count.
  [[nodiscard]] bool count_repeat() noexcept {
    repeats_.fetch_add(1, std::memory_order_relaxed);
    return new_repeats_.fetch_add(1) == 0;
  }

  /// The number of answers from this cache since the last call.
  [[nodiscard]] std::uint64_t take_repeats() noexcept { return new_repeats_.exchange(0); }
  [[nodiscard]] std::uint64_t repeats() const noexcept {
    return repeats_.load(std::memory_order_relaxed);
  }

 private:
  std::optional<cache::result_cache::hit> look_up(const coordinator_job& job) {
    const std::lock_guard hold(lock_);
    cache_.forget_if_invalidated(now_);
    return cache_.look_up(job, now_());
  }

  std::function<time_point()> now_;
  std::mutex lock_;
  answer_cache cache_;
  std::atomic<std::uint64_t> new_repeats_ = 0;
  std::atomic<std::uint64_t> repeats_ = 0;
};

}  // namespace troupe::detail
