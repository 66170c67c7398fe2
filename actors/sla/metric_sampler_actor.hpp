#pragma once

#include <troupe/module/actor_clock.hpp>

#include <functional>
#include <vector>

#include "messages/sla.hpp"

namespace troupe::sla {

/// Reads the metrics of all objectives once a second and sends each monitor the values of its
/// metric.
///
/// It has a thread of its own in production, because some metrics take a moment: they are read from
/// the kernel or requested from the root of the actor tree. Events that occur while the sampler is
/// down are contained in the next totals.
class metric_sampler_state {
 public:
  using handle = metric_sampler_actor;
  static constexpr const char* name = "metric_sampler";
  /// Together with the 100 ms after which actors publish their counts, it is less than a second.
  static constexpr duration period = std::chrono::milliseconds(500);

  using reader = std::function<std::optional<metric_sample>(const objective&)>;

  metric_sampler_state(handle::pointer self, reader read, actor_clock time);

  handle::behavior_type make_behavior();

 private:
  void set(const objective_route& route);

  handle::pointer self_;
  std::vector<objective_route> routes_;  // one for each objective
  reader read_;
  actor_clock time_;
};

}  // namespace troupe::sla
