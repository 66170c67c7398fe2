#pragma once

#include <troupe/log.hpp>
#include <troupe/module/actor_clock.hpp>
#include <troupe/module/held_resources.hpp>
#include <troupe/resilience/circuit_breaker.hpp>

#include <functional>
#include <memory>
#include <unordered_map>
#include <vector>

#include "actors/breaker/circuit_breaker_metrics.hpp"
#include "messages/breaker.hpp"

namespace troupe::resilience {

void log_change(const logger& log, const std::string& dependency,
                const circuit_breaker::change& change);

/// The circuit breaker of one service or stage. Its callers keep a copy of its state, which they receive after
/// each change. While it is closed, they call without asking and report the results in
/// batches. While it is half open, they ask for a permit for each call. If a caller ends, its
/// permits are returned automatically.
class circuit_breaker_state {
 public:
  using handle = breaker_actor;
  static constexpr const char* name = "circuit_breaker";

  using holders = std::unordered_map<std::uint64_t, caf::actor_addr>;  // callers by probe

  struct dependencies {
    stage_id stage = {};  // for its watchers
    // The breaker and its open permits are heirs: they survive a restart of the actor.
    std::shared_ptr<circuit_breaker> breaker;
    std::shared_ptr<holders> permit_holders = std::make_shared<holders>();
    std::shared_ptr<circuit_breaker_metrics> metrics;
    std::function<void(const circuit_breaker::change&)> on_change = {};  // must not block
    actor_clock time = {};
  };

  circuit_breaker_state(handle::pointer self, dependencies deps);

  handle::behavior_type make_behavior();
  void list_held(held_resources& held) const { held.add("permits", deps_.permit_holders->size()); }

 private:
  [[nodiscard]] permit_response permit_for(const permit_request& request,
                                           const caf::strong_actor_ptr& caller);
  void count(const call_samples& calls);
  void take_back(const permit_return& returned);
  breaker_status apply(breaker_order order);
  void caller_gone(const caf::actor_addr& caller);
  void watch_holders();
  void tick();
  void arm(time_point now);
  void tell_watchers();
  void publish(const std::optional<circuit_breaker::change>& change);

  handle::pointer self_;
  dependencies deps_;
  std::vector<breaker_watcher> watchers_;
  bool armed_ = false;
};

}  // namespace troupe::resilience
