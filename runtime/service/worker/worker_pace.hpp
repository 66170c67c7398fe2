#pragma once

#include <troupe/module/dispatch.hpp>

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace troupe::detail {

/// Tells a router whether a further attempt would wait behind others at one worker. A worker is through with an attempt
/// when its handler returns, also if it responds later. A *brisk* worker gets attempts ahead as long as it makes progress.
class worker_pace {
 public:
  static constexpr std::uint32_t min_short_runs = 32;  // in a row, to be brisk
  static constexpr duration max_standstill = std::chrono::milliseconds(1);

  // For the worker.
  void record_run(bool was_short) noexcept {
    if (!was_short) return short_runs_.store(0, std::memory_order_relaxed);
    if (!is_brisk()) ++short_runs_;
  }
  /// For work that the router has not assigned. It counts as an attempt.
  void record_own_work() noexcept { ++own_work_; }
  /// Returns whether the router waits for this.
  [[nodiscard]] bool set_through(std::uint64_t attempts) noexcept {
    if (attempts == through_.load(std::memory_order_relaxed)) return false;
    through_ = attempts;
    return is_awaited_ && is_awaited_.exchange(false);
  }

  // For the thread that routes.
  void record_assignment() noexcept { ++assigned_; }
  /// The attempts that it is not through with.
  [[nodiscard]] std::uint64_t backlog() const noexcept {
    const std::uint64_t all = begun();
    return all - std::min(all, through_.load());
  }
  [[nodiscard]] bool is_busy(time_point now) noexcept {
    const std::uint64_t through = through_;
    const std::uint64_t all = begun();
    if (through >= all || through != seen_through_) last_progress_ = now;
    seen_through_ = through;
    if (through >= all || (is_brisk() && now - last_progress_ < max_standstill)) return false;
    is_awaited_ = true;
    return through_ < all;  // The worker may have missed the flag.
  }

  /// If not, the worker notifies the router of its next progress.
  [[nodiscard]] bool has_backlog_below(std::uint64_t attempts) noexcept {
    if (backlog() >= attempts) is_awaited_ = true;
    return backlog() < attempts;
  }

  /// For any thread. Whether it is brisk, and the router has not seen it stand still.
  [[nodiscard]] bool keeps_up() const noexcept { return is_brisk() && !is_awaited_; }

 private:
  [[nodiscard]] std::uint64_t begun() const noexcept { return assigned_ + own_work_; }
  [[nodiscard]] bool is_brisk() const noexcept {
    return short_runs_.load(std::memory_order_relaxed) >= min_short_runs;
  }

  std::atomic<std::uint32_t> short_runs_ = 0;
  std::atomic<std::uint64_t> through_ = 0;
  std::atomic<std::uint64_t> own_work_ = 0;
  std::atomic<bool> is_awaited_ = false;
  std::uint64_t assigned_ = 0;
  std::uint64_t seen_through_ = 0;
  time_point last_progress_;
};

}  // namespace troupe::detail
