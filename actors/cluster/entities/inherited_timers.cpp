#include "actors/cluster/entities/inherited_timers.hpp"

#include "actors/cluster/entities/timer_encoding.hpp"

namespace troupe::cluster {

inherited_timers::inherited_timers(const wire::KeyTimers& stored, const cluster_context& context)
    : revision_(context.clock.revision()) {
  for (const wire::KeyTimers::Timer& timer : stored.timers()) {
    if (context.clock.is_outdated(timer.scale())) revision_ = UINT64_MAX;
    if (context.clock.knows(timer.scale())) continue;
    by_name_[timer.name()] = {context.clock.local_time(timer.due_ms(), timer.scale(), context.now),
                              timer.due_ms(), timer.scale()};
  }
}

void inherited_timers::forget_replaced(const detail::key_timers& timers) {
  std::erase_if(by_name_, [&timers](const auto& named) {
    const auto timer = timers.find(named.first);
    return timer == timers.end() || timer->second.due != named.second.due;
  });
}

bool inherited_timers::update(detail::key_timers& timers, const cluster_context& context) {
  revision_ = context.clock.revision();
  forget_replaced(timers);
  for (auto& [name, stored] : by_name_) {
    stored.due = context.clock.local_time(stored.due_ms, stored.scale, context.now);
    timers.at(name).due = stored.due;
  }
  return timers.size() > by_name_.size();
}

wire::KeyTimers inherited_timers::to_wire(const detail::key_timers& timers,
                                          const cluster_context& context) {
  forget_replaced(timers);
  wire::KeyTimers out = timers_to_wire(timers, context);
  for (wire::KeyTimers::Timer& timer : *out.mutable_timers()) {
    const auto found = by_name_.find(timer.name());
    if (found == by_name_.end()) continue;
    timer.set_due_ms(found->second.due_ms);
    timer.set_scale(found->second.scale);
  }
  return out;
}

}  // namespace troupe::cluster
