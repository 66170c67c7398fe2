#include "runtime/supervision/child_listeners.hpp"

namespace troupe::supervision {

namespace {

child_up up_event(const child_record& child) {
  return {.path = child.path,
          .incarnation = child.incarnation,
          .runs_on = child.plan.runs_on,
          .handle = child.decorated};
}

}  // namespace

void child_listeners::add(const child_listener& listener, const child_actors& children) {
  self_->monitor(listener);
  listeners_.push_back(listener);
  for (const auto& [key, child] : children.all()) {
    if (child.decorated) self_->send(listener, up_event(child));
  }
}

void child_listeners::remove(const caf::actor_addr& listener) {
  std::erase_if(listeners_,
                [&](const child_listener& other) { return other.address() == listener; });
}

void child_listeners::notify_up(const child_record& child) const { notify(up_event(child)); }

void child_listeners::notify_down(child_record& child, const error& reason,
                                  bool will_restart) const {
  if (child.down_notified) return;
  child.down_notified = true;
  notify(child_down{.path = child.path,
                    .incarnation = child.incarnation,
                    .reason = reason,
                    .will_restart = will_restart});
}

void child_listeners::notify_gone(const std::string& path) const { notify(children_gone{path}); }

}  // namespace troupe::supervision
