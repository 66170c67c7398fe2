#include "chaos/engine/runner/schedule.hpp"

#include <algorithm>

namespace troupe::chaos {

schedule::schedule(run_clock& clock, fault_injector& injector, const scenario& scenario)
    : clock_(clock), injector_(injector) {
  for (const auto& plan : scenario.faults) {
    faults_.push_back({&plan, &injector.add(plan.name, *plan.family, plan.targets, plan.settings)});
  }
}

void schedule::start() {
  origin_ = clock_.now();
  for (auto& scheduled : faults_) {
    if (scheduled.plan->at != nullptr) {
      scheduled.next_moment = origin_ + scheduled.plan->from;
      injector_.recorder().listen(std::bind_front(&schedule::on_event, this, std::ref(scheduled)));
    } else if (scheduled.plan->after.empty()) {
      clock_.call_at(origin_ + scheduled.plan->from, [this, &scheduled] { begin(scheduled); });
    } else {
      wait_for_cause(scheduled);
    }
  }
}

void schedule::end_all() {
  stopped_ = true;
  injector_.recorder().remove_listeners();
  for (auto& scheduled : faults_) injector_.switch_off(*scheduled.fault);
}

std::map<std::string, std::uint64_t> schedule::fired() const {
  std::map<std::string, std::uint64_t> out;
  for (const auto& scheduled : faults_) out[scheduled.plan->name] = scheduled.fault->fired();
  return out;
}

// Checks every millisecond whether the cause has fired. A more exact time would make no difference.
void schedule::wait_for_cause(scheduled_fault& scheduled) {
  const auto cause = std::ranges::find_if(faults_, [&](const scheduled_fault& candidate) {
    return candidate.plan->name == scheduled.plan->after;
  });
  // A fault whose cause was left out never begins.
  if (stopped_ || cause == faults_.end()) return;
  if (cause->fault->fired() > 0) {
    clock_.call_after(scheduled.plan->from, [this, &scheduled] { begin(scheduled); });
  } else {
    clock_.call_after(std::chrono::milliseconds(1),
                      [this, &scheduled] { wait_for_cause(scheduled); });
  }
}

void schedule::on_event(scheduled_fault& scheduled, const event_record& event) {
  const auto& plan = *scheduled.plan;
  const auto now = clock_.now();
  const auto until = origin_ + plan.until;
  if (stopped_ || !plan.at->matches(event) || now < scheduled.next_moment || now > until) return;
  // First, because the fault may cause such a moment itself.
  scheduled.next_moment = plan.every > duration{0} ? now + plan.every : time_point::max();
  const fault_target aim{event.node, event.path, kind_of(event.path)};
  injector_.switch_on(*scheduled.fault, &aim);
  clock_.call_at(plan.lasts > duration{0} ? std::min(until, now + plan.lasts) : until,
                 [this, &scheduled] { injector_.switch_off(*scheduled.fault); });
}

void schedule::begin(scheduled_fault& scheduled) {
  const auto now = clock_.now();
  const auto until = origin_ + scheduled.plan->until;
  if (stopped_ || now > until) return;
  scheduled.fault->set_intensity(scheduled.plan->ramp > duration{0} ? 0.0 : 1.0);
  injector_.switch_on(*scheduled.fault);
  if (scheduled.plan->ramp > duration{0}) grow(scheduled, now);
  const auto lasts =
      scheduled.plan->lasts > duration{0} ? scheduled.plan->lasts : duration::max() / 4;
  const auto next =
      scheduled.plan->every > duration{0} ? now + scheduled.plan->every : time_point::max();
  auto off = std::min(until, now + std::min<duration>(lasts, until - now));
  // Without `lasts` the fault stays on until it begins again.
  if (next <= off && scheduled.plan->lasts == duration{0}) off = time_point::max();
  if (off != time_point::max()) {
    clock_.call_at(off, [this, &scheduled] { injector_.switch_off(*scheduled.fault); });
  }
  if (next <= until) clock_.call_at(next, [this, &scheduled] { begin(scheduled); });
}

void schedule::grow(scheduled_fault& scheduled, time_point from) {
  constexpr int steps = 20;
  for (int step = 1; step <= steps; ++step) {
    clock_.call_at(from + scheduled.plan->ramp * step / steps, [&scheduled, step] {
      scheduled.fault->set_intensity(static_cast<double>(step) / steps);
    });
  }
}

}  // namespace troupe::chaos
