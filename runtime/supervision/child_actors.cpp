#include "runtime/supervision/child_actors.hpp"

#include <troupe/module/actor_base.hpp>

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "runtime/supervision/exit_reason.hpp"

namespace troupe::supervision {

namespace {

std::string summary_of(const error& reason) {
  if (!reason) return "normal";
  return std::string(to_string(reason.code)) + ": " + reason.text;
}

// Returns the request whose message killed the child, if any. The sender of a request gets the
// error itself. A message without a waiting sender is recorded as a dead letter, because nothing
// else would report it.
request_id record_killer(const std::string& path, const caf::error& exit_reason,
                         supervision_report& totals) {
  const auto crash = crash_in(exit_reason);
  if (!crash) return {};
  if (!crash->was_request && crash->killer) {
    add_dead_letter(
        totals.dead_letters,
        {.path = path, .id = crash->killer, .reason = reason_of(exit_reason).text, .kills = 1});
  }
  return crash->killer;
}

}  // namespace

tree_entry child_record::describe() const {
  return {.path = path,
          .supervisor = plan.spec.is_supervisor,
          .incarnation = history.incarnations,
          .restarts = history.incarnations > 0
                          ? history.incarnations - 1 - history.earlier_incarnations
                          : 0,
          .running = static_cast<bool>(decorated),
          .last_reason = history.last_reason,
          .mailbox_length = handle ? mailbox_length_of(handle) : 0};
}

child_actors::child_actors(supervisor::pointer self, supervisor_context context)
    : self_(self), context_(std::move(context)) {}

child_actors::~child_actors() {
  for (auto& [key, child] : children_) {
    if (!child.handle) continue;
    child.stop.request_stop();
    caf::anon_send_exit(child.handle, caf::exit_reason::kill);
    context_.heir->orphans.push_back(child.handle);
  }
}

child_record& child_actors::add(child_key key, supervised_child child) {
  auto path = context_.path.empty() ? child.spec.id : context_.path + "/" + child.spec.id;
  auto& history = context_.heir->children[child.spec.id];
  keys_.emplace(child.spec.id, key);
  return children_.try_emplace(key, key, std::move(child), std::move(path), history).first->second;
}

void child_actors::remove(child_key key) {
  auto removed = children_.extract(key);
  context_.heir->children.erase(removed.mapped().plan.spec.id);
  keys_.erase(removed.mapped().plan.spec.id);
  if (context_.is_group()) context_.environment->incarnations->retire(removed.mapped().path);
  removed.mapped().removal_callers.answer();
}

bool child_actors::start(child_record& child, incarnation_id policy_incarnation) {
  child.policy_incarnation = policy_incarnation;
  child.incarnation = context_.environment->incarnations->next(child.path);
  if (child.history.incarnations == 0 && context_.is_optional(child.plan.spec.id))
    child.history.earlier_incarnations = child.incarnation.value - 1;
  child.history.incarnations = child.incarnation.value;
  child.stop = {};
  child.down_notified = false;
  ++context_.heir->totals.starts;
  try {
    spawn(child);
  } catch (...) {
    const error reason{errc::crashed, "did not start: " + text_of(std::current_exception())};
    child.history.last_reason = summary_of(reason);
    log(lifecycle_event::kind::start_failed, child, reason);
    child.decorated = nullptr;
    child.down_notified = true;  // no listener has learned of this incarnation
    if (child.handle) self_->send_exit(child.handle, caf::exit_reason::kill);
    return false;
  }
  log(lifecycle_event::kind::started, child, {});
  return true;
}

void child_actors::spawn(child_record& child) {
  const auto& environment = context_.environment;
  const auto sibling = [this](const std::string& id) {
    const auto* other = find(id);
    return other == nullptr ? caf::actor{} : other->decorated;
  };
  spawn_context context{.system = self_->system(),
                        .path = child.path,
                        .incarnation = child.incarnation,
                        .seed = seed_for(environment->seed, child.path),
                        .stop = child.stop.get_token(),
                        .parent = self_->address(),
                        .environment = environment,
                        .heir = child.history.heir,
                        .sibling = sibling};
  child.handle = child.plan.spawn(context);
  if (!child.handle) throw std::runtime_error("the spawn function returned no actor");
  running_[child.handle.id()] = child.key;
  self_->monitor(child.handle);
  child.decorated =
      environment->decorate ? environment->decorate(child.path, child.handle) : child.handle;
  if (child.plan.publish) child.plan.publish(child.decorated);
}

void child_actors::stop(child_record& child) {
  child.stop.request_stop();
  self_->send_exit(child.handle, caf::exit_reason::user_shutdown);
}

void child_actors::kill(child_record& child) {
  ++context_.heir->totals.kills;
  self_->send_exit(child.handle, caf::exit_reason::kill);
}

child_record* child_actors::record_end(const caf::down_msg& message) {
  const auto found = running_.find(message.source.id());
  if (found == running_.end()) return nullptr;
  auto& child = children_.at(found->second);
  running_.erase(found);
  child.handle = nullptr;
  if (!std::exchange(child.decorated, nullptr))
    return &child;  // its failed start has been reported
  const auto reason = reason_of(message.reason);
  child.history.last_reason = summary_of(reason);
  log(lifecycle_event::kind::ended, child, reason,
      record_killer(child.path, message.reason, context_.heir->totals));
  return &child;
}

child_record* child_actors::find(const std::string& id) {
  const auto found = keys_.find(id);
  return found == keys_.end() ? nullptr : &children_.at(found->second);
}

void child_actors::log(lifecycle_event::kind kind, const child_record& child, error reason,
                       request_id killer) const {
  context_.environment->report({.type = kind,
                                .path = child.path,
                                .incarnation = child.incarnation,
                                .reason = std::move(reason),
                                .killer = killer});
}

}  // namespace troupe::supervision
