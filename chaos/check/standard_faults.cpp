#include "chaos/check/standard_faults.hpp"

#include <troupe/support/setting_text.hpp>

#include <fmt/format.h>

#include <cmath>

#include "chaos/engine/runner/scenario_runner.hpp"

namespace troupe::chaos {
namespace {

std::string time_text(double seconds) {
  return duration_text(std::chrono::milliseconds(std::lround(1000 * seconds)));
}

/// Writes the scenario of one fault. Times are in seconds.
class fault_planner {
 public:
  explicit fault_planner(const service_profile& profile) : profile_(profile) {}

  standard_fault worker_crash() {
    need_workers(1);
    out_.remedy = {setting("idempotent", "true")};
    if (profile_.options.is_isolated) out_.remedy.push_back(setting("isolation.spares", "1"));
    out_.advice =
        "Say idempotent only if a request may run twice. Add a worker, or let it start sooner.";
    before_ = std::max(before_, profile_.start_time);  // A spare starts after the workers.
    cases_ = "sometimes: [restart]\n";
    add_fault(profile_.options.is_isolated ? "segfault" : "crash, how: kill", preferred_target);
    return finish("One worker crashes. No call may fail.", time_for(10, 3));
  }

  standard_fault overload() { return plan_overload("", 1.5 * deadline_); }

  // An ejection takes about 150 calls, and a suspect gets at most a quarter of the calls of its node.
  standard_fault sick_worker() {
    need_workers(2);
    const double calls = 25.0 * std::max(6U, profile_.options.workers) * profile_.nodes;
    return plan_sickness("One worker", std::clamp(calls / rate_, 5.0, 300.0));
  }

  // The samples may all be quick, so one call is made long: beyond hang_time, if the service allows such calls.
  standard_fault impatient_caller() {
    need_workers(1);
    if (!profile_.takes_deadline) out_.obstacle = "the route has no parameter deadline_ms; add it";
    deadline_ = profile_.max_deadline;
    const double patience = std::min(0.25, deadline_ / 10);
    const bool may_block = profile_.options.is_isolated || profile_.options.is_blocking;
    const double delay =
        std::min(may_block ? hang_time() + 1 : 2 * patience, 0.6 * (deadline_ - profile_.latency));
    const double span = time_for(8 * profile_.nodes, 1);
    out_.remedy = {setting("hang_time", time_text(std::max(hang_time(), 2 * deadline_)))};
    if (profile_.options.has_breaker) out_.remedy.push_back(setting("breaker.enabled", "false"));
    out_.advice = "Do not pass the deadline_ms of callers on to the node.";
    cases_ = "never: [restart]\n";
    add_fault(fmt::format("impatient_caller, share: 100%, deadline: {}, until: {}",
                          time_text(patience), time_text(span + 0.5)),
              "*");
    add_fault(fmt::format("sick_worker, name: long_call, delay: {}, from: 250ms, until: {}",
                          time_text(delay), time_text(span + 0.25)),
              preferred_target);
    return finish(
        fmt::format(
            "Callers wait only {:.2g} s, also for a call that takes {:.2g} s of the {:.3g} s that "
            "the service allows. No worker may be restarted, and no other call may fail.",
            patience, delay + profile_.latency, deadline_),
        span + std::max(delay, time_for(5, 1)));
  }

  // Calls get behind that worker only while all others are busy, which needs more load.
  standard_fault behind_a_hang() {
    need_workers(2);
    rate_ = rate_at(0.65);
    // Two bursts of twice what the others can do. Each adds a quarter of the deadline to the wait.
    if (rate_ * deadline_ >= 10 && deadline_ >= 10 * profile_.latency) {
      add_fault(
          fmt::format("overload, name: burst, factor: 3, from: 1s, until: {}, every: {}, lasts: {}",
                      time_text(1 + 1.25 * deadline_), time_text(deadline_),
                      time_text(deadline_ / 4)),
          "*");
    }
    if (profile_.options.is_isolated) {
      out_.remedy = {setting("concurrent", "1")};
    } else if (!profile_.options.is_blocking) {
      out_.remedy = {setting("blocking", "true")};
    }
    out_.advice = "Add a worker, and give whatever the handler waits for a timeout.";
    if (profile_.options.batch_size > 1) {
      out_.remedy = {setting("isolation.max_run_time",
                             time_text(std::max(deadline_ / 8, 2 * profile_.latency)))};
      if (!profile_.options.is_isolated) out_.remedy.clear();
      out_.advice =
          "The calls in its batch wait with it. Give whatever the handler waits for a timeout.";
    }
    add_fault("poison_request, how: hang", concat({"*/", profile_.branch, "/workers/*"}));
    return finish("One call hangs its worker. No other call may fail.",
                  time_for(20, 1.25 * deadline_ + std::min(hang_time(), 10.0) + 1));
  }

  standard_fault killed_node() {
    const double during = plan_for_cluster();
    add_fault("node_crash, down: " + time_text(during), "n2/*");
    return finish("One node is killed, and started again. The others must serve after 2 s.",
                  during);
  }

  standard_fault paused_node() {
    add_fault("pause", "n2/*");
    return finish("One node stands still. The others must serve after 2 s.", plan_for_cluster());
  }

  standard_fault cut_off_node() {
    add_fault("partition, how: alone", "*");
    return finish("One node cannot reach the others. Each node that is ready must serve after 2 s.",
                  plan_for_cluster());
  }

  standard_fault store_outage() {
    invariants_ += ", ready_can_serve";
    recovery_ += 4;
    out_.advice = "Calls that need the store fail with it; give PostgreSQL a standby.";
    add_fault("store_stall", "*");
    return finish("The store answers no node. No call may fail.", time_for(20, 12));
  }

  // The default timeout lies well below the deadline of the service, or shedding by that one would hide the fault.
  standard_fault client_timeout() {
    if (!profile_.is_deadline_stated)
      deadline_ = std::min(deadline_, std::max(0.3 * profile_.max_deadline, 4 * profile_.latency));
    rate_ = rate_at(0.5);
    recovery_ += profile_.max_deadline - profile_.deadline;  // Abandoned calls may wait that long.
    out_.callers.times_out = true;
    standard_fault planned = plan_overload(
        fmt::format(", name no deadline, and close the connection after {:.2g} s", deadline_),
        4 * deadline_);
    planned.advice =
        "Let callers send their timeout as deadline_ms, or shorten the service's deadline to it.";
    return planned;
  }

  // By default a worker has 64 calls in flight, and the burst must exceed that.
  standard_fault burst() {
    out_.callers.burst_calls = std::clamp(100 * profile_.all_workers(), 200U, 2000U);
    out_.advice =
        "Look for calls that wait for each other, and limit the calls in front of the service.";
    invariants_.clear();
    return finish(fmt::format("{} more calls come at once, and may fail. After {:.0f} s, the usual "
                              "calls must succeed again.",
                              out_.callers.burst_calls, deadline_ + recovery_),
                  deadline_);
  }

  standard_fault sick_sole_worker() {
    if (profile_.all_workers() > 1)
      out_.obstacle = "the service has several workers, for which there is sick_worker";
    need_workers(1);
    before_ =
        time_for(20, 2);  // Only its earlier successes show that the requests are not at fault.
    return plan_sickness("The only worker", time_for(20, 30) + profile_.start_time);
  }

  standard_fault stored_state() {
    if (!profile_.has_read)
      out_.obstacle =
          "state was not checked; if the service has stored keys, pass --read with a request that "
          "reads one";
    out_.about =
        "All nodes are killed, and started again. Each key must give the same response to --read "
        "as before.";
    out_.advice =
        "The keys need recovery = store, `save` must return all their state, and `restore` must "
        "take all of it back.";
    out_.scenario_text = fmt::format("nodes: {}\n", profile_.nodes);
    out_.compares_state = true;
    return out_;
  }

 private:
  standard_fault plan_overload(const std::string& about_callers, double grace) {
    const double offered = std::min(3 * profile_.capacity, max_offered_rate);
    if (offered < 2 * profile_.capacity) {
      out_.obstacle = fmt::format(
          "the harness sends {:.0f} calls a second at most, which cannot overload this service; "
          "try fewer workers or heavier samples",
          max_offered_rate);
    }
    // What is open must be done well within the deadline.
    const double open = std::max<double>(profile_.options.workers,
                                         profile_.capacity / profile_.nodes * deadline_ / 2);
    if (!profile_.branch.empty())
      out_.remedy = {setting("bulkhead.concurrent", fmt::format("{:.0f}", open))};
    out_.advice =
        "Keep a bulkhead if more calls succeed with it, and check again on an idle machine. "
        "Otherwise limit the rate in front of the service.";
    invariants_ = "goodput";
    grace_ = grace;
    add_fault(fmt::format("overload, factor: {:.2f}", offered / rate_), "*");
    return finish(
        fmt::format(
            "Callers send {:.2g} times the capacity{}. At least 70 % of the capacity must succeed.",
            offered / profile_.capacity, about_callers),
        grace_ + std::max(10.0, 20 / profile_.capacity));
  }

  standard_fault plan_sickness(std::string_view victim, double grace) {
    out_.advice =
        profile_.options.is_isolated
            ? "Let the handler end its process when it cannot recover (os._exit in Python): a "
              "worker that has ended is replaced."
            : "Let the handler throw when it cannot recover: a worker that throws is replaced.";
    grace_ = grace;
    tolerance_percent_ = 2;
    add_fault("sick_worker", preferred_target);
    return finish(fmt::format("{} fails each call. After {:.0f} s, 98 % of the calls must succeed.",
                              victim, grace_),
                  grace_ + time_for(20, 5) + deadline_);
  }

  // A part of what all workers but one can do. It is less if the deadline leaves no time to wait for a worker.
  [[nodiscard]] double rate_at(double utilization) const {
    constexpr double max_steady_rate = 200;
    const double left = 1 - 1.0 / std::max(2U, profile_.all_workers());
    const double slack = std::clamp((deadline_ / profile_.latency - 1) / 8, 0.3, 1.0);
    return std::min(max_steady_rate, profile_.capacity * left * utilization * slack);
  }
  /// The time in which so many requests come, up to a minute.
  [[nodiscard]] double time_for(double requests, double min_time) const {
    return std::max(min_time, std::min(60.0, requests / rate_));
  }
  [[nodiscard]] double hang_time() const { return seconds_of(profile_.options.hang_time); }
  [[nodiscard]] std::string setting(std::string_view key, const std::string& value) const {
    const std::string name = profile_.branch.substr(profile_.branch.rfind('/') + 1);
    return fmt::format("services.{}.{}={}", name.substr(0, name.find('@')), key, value);
  }

  void need_workers(std::uint32_t count) {
    if (profile_.all_workers() < count)
      out_.obstacle = "the service has one worker, so no other can take its calls; give it two";
    if (profile_.branch.empty())
      out_.obstacle =
          "no request to this route was seen at a worker of a service; choose another --route";
  }

  /// Returns how long the fault lasts.
  double plan_for_cluster() {
    if (profile_.nodes < 2) out_.obstacle = "it needs a cluster; pass --nodes 3";
    invariants_ += ", ready_can_serve";
    grace_ = 2;
    tolerance_percent_ = 1;
    recovery_ += 6;
    out_.remedy = {"cluster.heartbeat_interval=50ms", "cluster.lease_time=1s"};
    out_.advice = "Let callers try again at another node.";
    return grace_ + time_for(20, 4) + deadline_;
  }

  void add_fault(const std::string& fields, const std::string& target) {
    if (faults_.empty()) faults_ = "faults:\n";
    faults_ += fmt::format("  - {{fault: {}, target: \"{}\"}}\n", fields, target);
  }

  standard_fault finish(std::string about, double during) {
    out_.about = std::move(about);
    invariants_ += invariants_.empty() ? "full_recovery" : ", full_recovery";
    out_.scenario_text = fmt::format(
        "nodes: {}\n"
        "load: {{rate: {:.3f}/s, deadline: {}}}\n"
        "time: {{before: {}, during: {}, after: {}}}\n"
        "expect: {{invariants: [{}], capacity: {:.3f}, goodput: 70%,\n"
        "         tolerance: {}%, grace: {}, recovery: {}, good: 0%, p99: 1h}}\n"
        "{}{}",
        profile_.nodes, rate_, time_text(deadline_), time_text(before_), time_text(during),
        time_text(recovery_ + time_for(10, 2)), invariants_, profile_.capacity, tolerance_percent_,
        time_text(grace_), time_text(recovery_), cases_, faults_);
    return out_;
  }

  const service_profile& profile_;
  standard_fault out_;
  double deadline_ = profile_.deadline;
  double rate_ = rate_at(0.5);
  double before_ = time_for(4, 2);
  double grace_ = 0;
  double recovery_ = profile_.deadline + profile_.start_time + 1;
  int tolerance_percent_ = 0;
  std::string invariants_ = "innocents_succeed";
  std::string cases_;
  std::string faults_;
};

struct listed_fault {
  std::string_view name;
  standard_fault (fault_planner::*plan)();
  bool is_for_cluster = false;
  bool is_advisory =
      false;  // Each further fault must be, so that a check which has passed still does.
};

constexpr std::array<listed_fault, 13> listed_faults{{
    {"worker_crash", &fault_planner::worker_crash},
    {"overload", &fault_planner::overload},
    {"sick_worker", &fault_planner::sick_worker},
    {"impatient_caller", &fault_planner::impatient_caller},
    {"behind_a_hang", &fault_planner::behind_a_hang},
    {"killed_node", &fault_planner::killed_node, true},
    {"paused_node", &fault_planner::paused_node, true},
    {"cut_off_node", &fault_planner::cut_off_node, true},
    {"store_outage", &fault_planner::store_outage, true},
    {.name = "client_timeout", .plan = &fault_planner::client_timeout, .is_advisory = true},
    {.name = "burst", .plan = &fault_planner::burst, .is_advisory = true},
    {.name = "sick_sole_worker", .plan = &fault_planner::sick_sole_worker, .is_advisory = true},
    {.name = "stored_state", .plan = &fault_planner::stored_state, .is_advisory = true},
}};

}  // namespace

std::vector<std::string> standard_fault_names(bool has_cluster) {
  std::vector<std::string> names;
  for (const listed_fault& listed : listed_faults) {
    if (has_cluster || !listed.is_for_cluster) names.emplace_back(listed.name);
  }
  return names;
}

standard_fault plan_standard_fault(const std::string& name, const service_profile& profile) {
  const auto* const listed = std::ranges::find(listed_faults, name, &listed_fault::name);
  if (listed == listed_faults.end()) throw std::out_of_range("there is no standard fault " + name);
  standard_fault planned = std::invoke(listed->plan, fault_planner(profile));
  planned.is_advisory = listed->is_advisory;
  return planned;
}

}  // namespace troupe::chaos
