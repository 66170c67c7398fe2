#pragma once

#include <troupe/module/actor_clock.hpp>

#include "chaos/engine/simulator/simulation.hpp"
#include "chaos/engine/system/system_under_test.hpp"

namespace troupe::chaos {

/// The clock of one simulated node. It can begin ahead, run fast or slow, and jump. It is also ahead of the
/// common time by what the running handler has computed.
class node_clock final : public simulated_clock, public clock_controls {
 public:
  explicit node_clock(const simulation& simulation, duration lead = {})
      : simulation_(simulation),
        last_rate_change_(simulation.now()),
        shown_at_rate_change_(simulation.now() + lead),
        is_exact_(lead == duration{0}) {}

  [[nodiscard]] time_point at(time_point system_time) const override {
    return scaled(system_time) + simulation_.computed();
  }
  [[nodiscard]] duration common_delay(duration delay) const override {
    if (rate_ == 1) return delay;
    return duration{static_cast<duration::rep>(static_cast<double>(delay.count()) / rate_)};
  }

  void set_rate(double rate) override {
    shown_at_rate_change_ = scaled(simulation_.now());
    last_rate_change_ = simulation_.now();
    rate_ = rate;
    is_exact_ = is_exact_ && rate == 1;
  }
  void jump(duration by) override {
    shown_at_rate_change_ += by;
    is_exact_ = false;
  }
  /// Whether this clock has always shown the common time.
  [[nodiscard]] bool is_exact() const noexcept { return is_exact_; }

 private:
  [[nodiscard]] time_point scaled(time_point common) const {
    const auto passed = common - last_rate_change_;
    if (rate_ == 1) return shown_at_rate_change_ + passed;
    return shown_at_rate_change_ +
           duration{static_cast<duration::rep>(static_cast<double>(passed.count()) * rate_)};
  }

  const simulation& simulation_;
  time_point last_rate_change_;      // common time at which the rate was set
  time_point shown_at_rate_change_;  // what this clock showed at that time
  double rate_ = 1;
  bool is_exact_;
};

}  // namespace troupe::chaos
