#include "runtime/supervision/restart_policy.hpp"

#include <algorithm>
#include <utility>

namespace troupe::supervision {

namespace {

bool is_restarted(restart_type restart, exit_kind kind) noexcept {
  switch (restart) {
    case restart_type::permanent: return true;
    case restart_type::transient: return kind == exit_kind::abnormal || kind == exit_kind::killed;
    case restart_type::temporary: return false;
  }
  return false;
}

}  // namespace

restart_policy::restart_policy(supervisor_spec rules, std::vector<child_spec> children)
    : rules_(rules),
      children_(rules.restart_strategy),
      intensity_(rules.max_restarts, rules.period) {
  for (auto& spec : children) children_.add(std::move(spec));
}

commands restart_policy::begin(time_point now) {
  begun_ = true;
  return advance(now, {});
}

commands restart_policy::started(child_key key, incarnation_id incarnation, time_point now) {
  auto* child = find_incarnation(key, incarnation);
  if (child == nullptr) return {};
  child->started(now);
  return advance(now, {});
}

commands restart_policy::start_failed(child_key key, incarnation_id incarnation, time_point now,
                                      double jitter) {
  return ended(key, incarnation, exit_kind::abnormal, now, jitter);
}

commands restart_policy::ended(child_key key, incarnation_id incarnation, exit_kind kind,
                               time_point now, double jitter) {
  auto* child = find_incarnation(key, incarnation);
  if (child == nullptr) return {};
  commands out;
  const bool expected = child->is_leaving();
  if (!expected) ++deaths_;
  // A child that ends while its group is being stopped belongs to a restart that has already been
  // decided, even if it ended before it was asked to.
  if (expected || giving_up() || (group_ && group_->contains(key))) {
    record_expected_end(key, *child, out);
  } else if (is_restarted(child->spec().restart, kind) &&
             !(is_withdrawn_ && is_withdrawn_(child->spec().id))) {
    restart(key, *child, now, jitter, out);
  } else {
    retire(key, *child, out);
  }
  return advance(now, std::move(out));
}

commands restart_policy::wake(time_point now) {
  ordered_wake_ = time_point::max();
  return advance(now, {});
}

commands restart_policy::end(time_point now) {
  commands out;
  begun_ = true;
  begin_giving_up({give_up::reason_code::requested, {}}, out);
  return advance(now, std::move(out));
}

commands restart_policy::add(child_spec spec, time_point now) {
  const auto key = children_.add(std::move(spec));
  if (giving_up()) children_.find(key)->retire();
  return advance(now, {});
}

commands restart_policy::remove(child_key key, time_point now) {
  auto* child = children_.find(key);
  if (child == nullptr) return {};
  commands out;
  child->mark_for_removal();
  if (!child->is_alive()) {
    forget_child(key, out);
  } else if (!child->is_leaving()) {
    child->stop(now);
    out.emplace_back(stop{key});
  }
  return advance(now, std::move(out));
}

restart_policy::child_view restart_policy::view(child_key key) const {
  const auto* child = children_.find(key);
  if (child == nullptr) return {};
  return {.running = child->is_alive(), .incarnation = child->incarnation()};
}

bool restart_policy::may_restart(child_key key) const {
  if (giving_up()) return give_up_reason_ == give_up::reason_code::requested;
  const auto* child = children_.find(key);
  if (child == nullptr || child->removal_requested()) return false;
  if (child->is_leaving()) return child->spec().restart != restart_type::temporary;
  return child->current() != child_lifecycle::phase::ended;
}

child_lifecycle* restart_policy::find_incarnation(child_key key, incarnation_id incarnation) {
  auto* child = children_.find(key);
  const bool found = child != nullptr && child->is_alive() && child->incarnation() == incarnation;
  return found ? child : nullptr;
}

void restart_policy::record_expected_end(child_key key, child_lifecycle& child, commands& out) {
  if (!giving_up() && child.removal_requested()) return forget_child(key, out);
  const bool restarts_with_group = group_ && group_->contains(key);
  if (restarts_with_group && child.spec().restart != restart_type::temporary) {
    child.wait_until({});
  } else {
    child.retire();
  }
}

void restart_policy::restart(child_key key, child_lifecycle& child, time_point now, double jitter,
                             commands& out) {
  const bool in_group = restarts_group(rules_.restart_strategy);
  const auto resume_time = now + child.next_pause(now, jitter);
  child.wait_until(in_group ? time_point{} : resume_time);
  const bool counts = !is_excused_ || !is_excused_(child.spec().id);
  if (counts && !intensity_.record(now)) {
    return begin_giving_up({give_up::reason_code::too_many_restarts, key}, out);
  }
  if (!in_group) return;
  const bool all = rules_.restart_strategy == strategy::one_for_all;
  const group_restart group{.first = all ? children_.first_key() : key, .resume_time = resume_time};
  if (group_) {
    group_->extend(group);
  } else {
    group_ = group;
  }
}

// The child ended by itself and is not restarted.
void restart_policy::retire(child_key key, child_lifecycle& child, commands& out) {
  child.retire();
  const bool shuts_down =
      rules_.shutdown_on == auto_shutdown::any ||
      (rules_.shutdown_on == auto_shutdown::all && children_.all_significant_ended());
  if (child.spec().significant && shuts_down) {
    begin_giving_up({give_up::reason_code::significant_child, key}, out);
  }
  if (rules_.restart_strategy == strategy::simple_one_for_one) forget_child(key, out);
}

void restart_policy::forget_child(child_key key, commands& out) {
  children_.remove(key);
  out.emplace_back(forget{key});
}

void restart_policy::begin_giving_up(give_up decision, commands& out) {
  if (giving_up()) return;
  give_up_reason_ = decision.reason;
  group_.reset();
  children_.cancel_starts();
  out.emplace_back(decision);
}

commands restart_policy::advance(time_point now, commands out) {
  if (!begun_ || finished_) return out;
  children_.kill_overdue(now, out);
  if (giving_up()) {
    finished_ = children_.stop_down_to({}, now, out);
    if (finished_) out.emplace_back(finished{});
  } else {
    if (group_ && children_.stop_down_to(group_->first, now, out) && now >= group_->resume_time) {
      children_.await_restart(group_->first);
      group_.reset();
    }
    if (!group_) children_.start_waiting(now, out);
    if (!ready_ && children_.all_settled()) {
      ready_ = true;
      out.emplace_back(ready{});
    }
  }
  order_wake(now, out);
  return out;
}

void restart_policy::order_wake(time_point now, commands& out) {
  auto next = children_.next_due(now);
  if (group_ && group_->resume_time > now) next = std::min(next, group_->resume_time);
  if (ordered_wake_ <= next) return;
  ordered_wake_ = next;
  out.emplace_back(wake_at{next});
}

}  // namespace troupe::supervision
