#pragma once

#include <troupe/module/worker_usage.hpp>

#include <deque>

#include "actors/modules/rollouts/worker_report.hpp"

namespace troupe::rollouts {

/// Finds out from samples whether one process keeps growing. It looks at the later half of the time for which it has
/// known the process, so that weights which are loaded at the first call drop out. Of each quarter of that it takes
/// the lowest sample, so that garbage which is collected does not count.
class memory_trend {
 public:
  static constexpr store_time max_window = std::chrono::minutes(10);
  static constexpr store_time min_steady_age = std::chrono::seconds(40);
  static constexpr std::uint64_t min_rise_bytes = 256U << 10U;

  struct slope {
    double bytes_per_second = 0;  // 0 unless it grows
    bool is_steady = false;
  };

  /// The times ascend.
  void add(store_time now, std::uint64_t resident_bytes);
  [[nodiscard]] slope current() const;

 private:
  struct point {
    store_time time;
    double bytes;
  };

  store_time first_{0};
  std::deque<point> points_;
};

/// Turns samples of both versions on one node into that node's report for one canary.
class worker_watch {
 public:
  struct sample {
    std::uint64_t calls = 0;                 // since any fixed time
    std::optional<worker_usage> usage = {};  // empty if the version has no processes on this node
    bool is_elsewhere = false;               // Only other nodes run it.
  };

  /// True once in each second of the clock.
  [[nodiscard]] bool is_due(store_time now) const;
  void add(store_time now, const sample& active, const sample& canary);
  [[nodiscard]] const worker_report& report() const noexcept { return report_; }

 private:
  /// What came before the first sample does not count.
  struct counters {
    std::optional<std::uint64_t> calls = {};
    std::optional<std::uint64_t> crashes = {};
  };

  void count(arm_workers& arm, counters& earlier, const sample& current, store_time now) const;
  [[nodiscard]] std::optional<memory_growth> follow_memory(const worker_usage& canary,
                                                           store_time now);

  worker_report report_;
  counters active_;
  counters canary_;
  std::map<std::uint64_t, memory_trend> trends_;  // of the living processes of the canary
};

}  // namespace troupe::rollouts
