#pragma once

#include <troupe/module/actor_clock.hpp>
#include <troupe/module/alarm.hpp>
#include <troupe/module/held_resources.hpp>
#include <troupe/module/open_requests.hpp>
#include <troupe/resilience/overload_gate.hpp>
#include <troupe/resilience/rate_limiter.hpp>

#include <functional>
#include <memory>
#include <optional>

#include "messages/discovery/coordinator.hpp"
#include "runtime/apps/discovery/completion.hpp"
#include "runtime/apps/discovery/outcome_metrics.hpp"
#include "runtime/apps/discovery/process_cache.hpp"
#include "runtime/apps/discovery/routers.hpp"

namespace troupe::detail {

/// How long after a request's deadline the ingress answers it itself. Normally the coordinator
/// router has done so before, after `coordinator_grace`.
inline constexpr duration ingress_grace = 2 * routing::coordinator_grace;

/// A request from a thread outside the actor system.
struct ingress_request {
  coordinator_job job;
  std::shared_ptr<completion> caller;
  bool has_short_deadline = false;  // Then it is no miss if the time is not enough.
};

/// Sent when the node stops. The ingress then answers all open and all later requests with
/// `stopping`.
using close_atom = caf::atom_constant<caf::atom("close")>;

/// Sent when `process_cache` has answered requests without the ingress, which must count them.
using repeated_atom = caf::atom_constant<caf::atom("repeated")>;

/// Sent for each request that the HTTP server had no capacity for. It counts towards overload.
using rejected_atom = caf::atom_constant<caf::atom("rejected")>;

/// Replaces the rate limits after the configuration was reloaded. Only the ingress uses the limiter.
struct new_rate_limits {
  std::shared_ptr<resilience::rate_limiter> limiter;  // null if rates are no longer limited
};

using ingress_actor = caf::typed_actor<caf::reacts_to<ingress_request>, caf::reacts_to<close_atom>,
                                       caf::reacts_to<repeated_atom>, caf::reacts_to<sla_route>,
                                       caf::reacts_to<new_rate_limits>,
                                       caf::reacts_to<rejected_atom>, caf::reacts_to<tick_atom>>;

/// The actor through which requests from other threads enter the actor system. It enforces the rate
/// limits, forwards requests to the coordinator router and keeps the completion of each caller
/// until the request is answered.
///
/// It also counts the answers for the SLA monitor. Late results and errors are misses, except
/// errors that the caller or a stop of the node caused.
class ingress_state {
 public:
  using handle = ingress_actor;
  using router_handle =
      caf::typed_actor<caf::replies_to<coordinator_job>::with<discovery_result_ptr>>;
  static constexpr const char* name = "entrance";

  struct dependencies {
    router_handle router;
    outcome_metrics outcomes;
    std::shared_ptr<resilience::rate_limiter> rates = {};  // heir; null if rates are not limited
    std::shared_ptr<resilience::overload_gate> load = {};  // heir; null if overload is not detected
    std::function<void(bool)> on_overload_change = {};     // must not block
    std::shared_ptr<process_cache> cache = {};             // null if there is none
    actor_clock time = {};
  };

  ingress_state(handle::pointer self, dependencies deps);
  /// Counts the open requests as failed, because they end with this actor.
  ~ingress_state();
  ingress_state(const ingress_state&) = delete;
  ingress_state& operator=(const ingress_state&) = delete;

  handle::behavior_type make_behavior();
  void list_held(held_resources& held) const { held.add("requests", open_.size()); }

 private:
  /// What the ingress needs to know about a request to check its answer.
  struct pending_request {
    request_id id;
    content_hash input;
    time_point accepted;
    time_point deadline;
    bool has_short_deadline = false;
  };

  void accept(ingress_request& request);
  [[nodiscard]] error check_rate(const coordinator_job& job, time_point now);
  void answered(std::uint64_t key, const pending_request& pending,
                const discovery_result_ptr& result);
  void failed(std::uint64_t key, const caf::error& error, bool has_short_deadline = false);
  void tick();
  void review_load(time_point now);
  void arm(time_point now);
  void wake(time_point now);

  handle::pointer self_;
  dependencies deps_;
  open_requests<completion_promise> open_;
  sla_monitor_actor sla_;
  sla_counts counts_;                 // not yet sent to the SLA monitor
  std::uint64_t new_rejections_ = 0;  // part of `counts_.missed`
  std::uint64_t served_ = 0;          // since the last review of the load, like `rejected_`
  std::uint64_t rejected_ = 0;
  std::optional<bool> overloaded_;
  time_point reviewed_;
  alarm alarm_;
  bool closed_ = false;
};

}  // namespace troupe::detail

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::detail::ingress_request)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::detail::new_rate_limits)
