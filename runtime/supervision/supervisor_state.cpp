#include "runtime/supervision/supervisor_state.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "runtime/supervision/exit_reason.hpp"

namespace troupe::supervision {

namespace {

// The handle of a child that is a supervisor, if it runs.
caf::actor supervisor_in(const child_record& child) {
  return child.plan.spec.is_supervisor ? child.handle : caf::actor{};
}

std::string describe(const give_up& decision, const child_record& last_child,
                     const supervisor_spec& rules) {
  const auto cause = decision.reason == give_up::reason_code::too_many_restarts
                         ? "gave up after " + std::to_string(rules.max_restarts) +
                               " restarts within its period; last: "
                         : std::string("a significant child ended: ");
  return cause + last_child.path + " (" + last_child.history.last_reason + ")";
}

}  // namespace

supervisor_state::supervisor_state(handle::pointer self, supervisor_plan plan,
                                   supervisor_context context,
                                   std::vector<child_listener> listeners)
    : self_(self),
      context_(std::move(context)),
      policy_(plan.rules, plan.child_specs()),
      children_(self, context_),
      listeners_(self, std::move(listeners)),
      random_(seed_for(context_.environment->seed, context_.path)),
      snapshots_(self),
      reports_(self) {
  policy_.excuse(context_.is_optional);
  policy_.withdraw_if(context_.is_withdrawn);
  child_key key;  // the policy numbers the children in the same way
  for (auto& child : plan.children) {
    ++key.value;
    children_.add(key, std::move(child));
  }
}

supervisor_state::~supervisor_state() {
  context_.heir->totals.deaths += policy_.deaths();
  context_.heir->totals.restarts += policy_.restarts();
}

supervisor_state::handle::behavior_type supervisor_state::make_behavior() {
  self_->set_down_handler([this](const caf::down_msg& message) { on_down(message); });
  self_->set_exit_handler([this](const caf::exit_msg&) { execute(policy_.end(now())); });
  // Children are started by the first tick, because `quit` has no effect in this function.
  self_->send(self_, tick_atom::value);
  return {
      [this](start_atom) { return wait_for_start(); },
      [this](stop_atom) { return stop_all(); },
      [this](snapshot_atom) { return snapshot(); },
      [this](counters_atom) { return report(); },
      [this](const start_child& order) { return add(order.child); },
      [this](stop_atom, const std::string& id) { return remove(id); },
      [this](const subscribe& order) { listeners_.add(order.listener, children_); },
      [this](tick_atom) { tick(); },
  };
}

void supervisor_state::tick() {
  if (policy_.begun()) return execute(policy_.wake(now()));
  if (!orphans_) wait_for_orphans();
  if (!orphans_->pending(now())) execute(policy_.begin(now()));
}

void supervisor_state::wait_for_orphans() {
  constexpr duration max_wait = std::chrono::seconds(5);
  const auto deadline = now() + max_wait;  // before the timer is set, which must not ring earlier
  std::set<caf::actor_id> ids;
  for (const auto& orphan : std::exchange(context_.heir->orphans, {})) {
    ids.insert(orphan.id());
    self_->monitor(orphan);
  }
  if (!ids.empty()) context_.environment->time.send_after(self_, max_wait, tick_atom::value);
  orphans_.emplace(std::move(ids), deadline);
}

void supervisor_state::on_down(const caf::down_msg& message) {
  if (auto* child = children_.record_end(message)) {
    auto next = policy_.ended(child->key, child->policy_incarnation, exit_kind_of(message.reason),
                              now(), random_jitter());
    listeners_.notify_down(*child, reason_of(message.reason), policy_.may_restart(child->key));
    return execute(std::move(next));
  }
  if (orphans_ && orphans_->ended(message.source.id())) {
    if (!policy_.begun()) tick();
    return;
  }
  listeners_.remove(message.source);
}

// Executing a command may produce further commands. They are queued behind the others.
void supervisor_state::execute(commands batch) {
  orders_.add(std::move(batch), [this](const commands& orders) {
    for (const command& next : orders) {
      std::visit([this](const auto& order) { apply(order); }, next);
    }
  });
}

// A supervisor counts as started once its children are. Every other actor counts as started at
// once.
void supervisor_state::apply(const start& order) {
  auto& child = children_.at(order.child);
  if (!children_.start(child, order.incarnation)) {
    // An actor that was spawned has the heir. The next one can inherit it only after the down message.
    if (child.handle) return;
    return execute(policy_.start_failed(order.child, order.incarnation, now(), random_jitter()));
  }
  listeners_.notify_up(child);
  const auto on_start = [this, order] {
    execute(policy_.started(order.child, order.incarnation, now()));
  };
  if (!child.plan.spec.is_supervisor) return on_start();
  self_->request(caf::actor_cast<supervisor>(child.handle), caf::infinite, start_atom::value)
      .then([on_start](caf::ok_atom) { on_start(); },
            [](const caf::error&) { /* the child ended; its down message is handled instead */ });
}

void supervisor_state::apply(const stop& order) {
  auto& child = children_.at(order.child);
  listeners_.notify_down(child, {errc::stopping, "asked to stop"},
                         policy_.may_restart(order.child));
  children_.stop(child);
}

void supervisor_state::apply(const kill& order) { children_.kill(children_.at(order.child)); }

void supervisor_state::apply(const wake_at& order) {
  // So that a clock that stands still cannot keep this actor busy.
  constexpr duration min_delay = std::chrono::microseconds(50);
  context_.environment->time.send_after(self_, std::max(order.time - now(), min_delay),
                                        tick_atom::value);
}

void supervisor_state::apply(const ready&) { start_callers_.answer(); }

void supervisor_state::apply(const forget& order) {
  forget_added(children_.at(order.child).plan.spec.id);
  children_.remove(order.child);
}

void supervisor_state::apply(const give_up& order) {
  if (order.reason == give_up::reason_code::requested) {
    exit_reason_ = caf::exit_reason::user_shutdown;
    return start_callers_.answer(make_error(errc::stopping, "stopped while it started"));
  }
  ++context_.heir->totals.gave_up;
  const auto text = describe(order, children_.at(order.child), policy_.rules());
  exit_reason_ = shutdown_reason(text);
  context_.environment->report({.type = lifecycle_event::kind::gave_up,
                                .path = context_.path,
                                .incarnation = {},
                                .reason = {errc::unavailable, text},
                                .killer = {}});
  listeners_.notify_gone(context_.path);
  start_callers_.answer(make_error(errc::unavailable, text));
}

void supervisor_state::apply(const finished&) {
  context_.environment->report({.type = lifecycle_event::kind::stopped,
                                .path = context_.path,
                                .incarnation = {},
                                .reason = reason_of(exit_reason_),
                                .killer = {}});
  stop_callers_.answer();
  self_->quit(exit_reason_);
}

caf::result<caf::ok_atom> supervisor_state::wait_for_start() {
  if (policy_.has_been_ready()) return caf::ok_atom::value;
  if (policy_.giving_up()) return make_error(errc::stopping, "the supervisor is stopping");
  return start_callers_.add(self_);
}

caf::result<caf::ok_atom> supervisor_state::stop_all() {
  auto response = stop_callers_.add(self_);
  execute(policy_.end(now()));
  return response;
}

caf::result<std::string> supervisor_state::add(const supervised_child& child) {
  const auto& rules = policy_.rules();
  if (policy_.giving_up()) return make_error(errc::stopping, "the supervisor is stopping");
  std::vector<child_spec> specs{child.spec};
  if (const auto* existing = children_.find(child.spec.id)) specs.push_back(existing->plan.spec);
  if (const auto error = check(rules, specs)) return make_error(errc::bad_input, error.text);
  // An earlier incarnation may have died while it removed a child of this name, whose state is then left.
  context_.heir->children[child.spec.id].heir = {};
  auto next = policy_.add(child.spec, now());
  auto path = children_.add(policy_.last_key(), child).path;
  context_.heir->added_children.push_back(child);
  execute(std::move(next));
  return path;
}

// The next incarnation of this supervisor does not start this child again. Returns false if
// the child is one of the plan.
bool supervisor_state::forget_added(const std::string& id) {
  const auto has_id = [&](const supervised_child& added) { return added.spec.id == id; };
  return std::erase_if(context_.heir->added_children, has_id) > 0;
}

caf::result<caf::ok_atom> supervisor_state::remove(const std::string& id) {
  auto* child = children_.find(id);
  if (child == nullptr) {
    return make_error(errc::bad_input, "no child '" + id + "' below '" + context_.path + "'");
  }
  if (!forget_added(id)) context_.heir->removed_children.insert(id);
  auto response = child->removal_callers.add(self_);
  execute(policy_.remove(child->key, now()));
  return response;
}

caf::result<tree_snapshot> supervisor_state::snapshot() {
  std::vector<tree_part<tree_snapshot>> parts;
  parts.reserve(children_.all().size());
  for (const auto& [key, child] : children_.all()) {
    parts.push_back({.own = {{child.describe()}}, .below = supervisor_in(child)});
  }
  return snapshots_.collect(snapshot_atom::value, std::move(parts));
}

caf::result<supervision_report> supervisor_state::report() {
  std::vector<tree_part<supervision_report>> parts;
  parts.reserve(children_.all().size() + 1);
  for (const auto& [key, child] : children_.all()) parts.push_back({.below = supervisor_in(child)});
  parts.push_back({.own = context_.heir->totals});
  parts.back().own.deaths += policy_.deaths();
  parts.back().own.restarts += policy_.restarts();
  return reports_.collect(counters_atom::value, std::move(parts));
}

double supervisor_state::random_jitter() { return std::generate_canonical<double, 53>(random_); }

}  // namespace troupe::supervision
