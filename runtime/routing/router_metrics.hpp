#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

namespace troupe::routing {

/// The metrics of one router. The router writes them after each message, and scrapes read them on
/// other threads. Totals continue over the incarnations of the router. Plain stores are enough,
/// because there is one writer at a time: a supervisor starts the next incarnation after the
/// previous one has ended.
class router_metrics {
 public:
  enum total : std::uint8_t {
    answered,
    failed,
    poisoned,
    quarantined,
    expired,
    abandoned,
    refused,
    cached,
    crashes,
    reissued,
    late,
    retried,
    not_retried,
    hedged,
    hedges_won,
    totals
  };
  enum level : std::uint8_t { waiting, in_flight, workers, levels };

  using total_values = std::array<std::uint64_t, totals>;
  using level_values = std::array<std::uint64_t, levels>;

  void publish(const total_values& incarnation_totals,
               const level_values& current_levels) noexcept {
#pragma GCC unroll 16
    for (std::size_t i = 0; i < totals; ++i)
      put(totals_[i], previous_totals_[i] + incarnation_totals[i]);
    for (std::size_t i = 0; i < levels; ++i) put(levels_[i], current_levels[i]);
  }

  void publish(total metric, std::uint64_t of_incarnation) noexcept {
    put(totals_[metric], previous_totals_[metric] + of_incarnation);
  }

  void publish(level metric, std::uint64_t current) noexcept { put(levels_[metric], current); }

  /// Ends an incarnation: sets the levels to 0 and lets the next incarnation continue the totals.
  void end_incarnation() noexcept {
    for (std::size_t i = 0; i < totals; ++i) previous_totals_[i] = read(static_cast<total>(i));
    for (auto& gauge : levels_) put(gauge, 0);
  }

  [[nodiscard]] std::uint64_t read(total metric) const noexcept {
    return totals_[metric].load(std::memory_order_relaxed);
  }
  [[nodiscard]] std::uint64_t read(level metric) const noexcept {
    return levels_[metric].load(std::memory_order_relaxed);
  }

 private:
  static void put(std::atomic<std::uint64_t>& metric, std::uint64_t value) noexcept {
    metric.store(value, std::memory_order_relaxed);
  }

  std::array<std::atomic<std::uint64_t>, totals> totals_{};
  std::array<std::atomic<std::uint64_t>, levels> levels_{};
  total_values previous_totals_{};
};

}  // namespace troupe::routing
