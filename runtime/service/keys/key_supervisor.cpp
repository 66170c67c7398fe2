#include "runtime/service/keys/key_supervisor.hpp"

#include <troupe/support/text.hpp>

#include "runtime/service/keys/key_client.hpp"
#include "runtime/service/keys/key_hooks.hpp"
#include "runtime/service/keys/key_names.hpp"
#include "runtime/service/keys/turn.hpp"

namespace troupe::detail {
namespace {

std::shared_ptr<entity_cell> parent_of(const call_context& context) {
  const key_lifetime* const session = context.key().get();
  std::shared_ptr<entity_cell> cell;
  if (session != nullptr && session == key_of_thread.session) {
    cell = static_cast<entity_cell*>(key_of_thread.client)->shared_from_this();
  } else if (const auto& request = request_of_session(session)) {
    cell = request_of(*request).cell;
  } else if (const std::shared_ptr<service_client> own = client_of_own_key(context)) {
    cell = own->key_in_memory();
  }
  if (!cell) {
    throw std::logic_error(
        "only a key in memory can be a parent: call spawn without the context here");
  }
  return cell;
}

void log_giving_up(const local_keys& keys, const error& problem) {
  if (keys.may_log_failure())
    keys.log.warn("actor_gave_up", {{"service", keys.name()}, {"reason", problem.text}});
}

}  // namespace

key_supervisor::key_supervisor(local_keys& keys, const key_setup& setup)
    : keys_(keys),
      class_(setup.worker()),
      policy_(class_.on_failure.value_or(failure_policy())),
      restarts_named_keys_(!setup.saves() && (class_.has_start_hook || class_.on_failure)),
      is_for_all_(restarts_named_keys_ || class_.has_end_hook),
      has_idle_time_(setup.options.idle_time > duration{0}) {}

[[gnu::noinline]] std::optional<key_end> key_supervisor::reason_not_to_spawn(bool has_ids) const {
  if (keys_.closure() || (!has_ids && !keys_.host->enter())) return key_end{end_reason::node_gone};
  if (keys_.lifecycle().has_room()) return std::nullopt;
  error problem = keys_.lifecycle().no_room();
  keys_.parts().runners->count_rejection();
  keys_.parts().runners->losses()->count(problem);
  return key_end::by(end_reason::failed, std::move(problem));
}

// Returns false if the child must end at once. A paused parent still waits for that, since the child may use its members.
inline bool key_supervisor::adopt(std::shared_ptr<entity_cell>&& parent, entity_cell& child) {
  const std::lock_guard hold(parent->lock);
  const bool is_alive = parent->is_alive;
  if (!is_alive && !parent->is_paused) return false;
  parent->own_life().children.push(*child.life);
  child.life->parent = std::move(parent);
  return is_alive;
}

inline void key_supervisor::check_class(const spawn_order& order) const {
  if (class_.type == nullptr || *order.type != *class_.type)
    throw std::logic_error("spawn needs the class with which the service was added");
}

namespace {

bool has_request_ids() noexcept { return call_of_thread != nullptr && call_of_thread->ids.request; }

}  // namespace

// No other thread knows the cell until its parent or the directory lists it.
[[gnu::hot, gnu::flatten]] std::shared_ptr<entity_cell> key_supervisor::spawn(spawn_order& order) {
  check_class(order);
  std::shared_ptr<entity_cell> parent =
      order.parent != nullptr ? parent_of(*order.parent) : nullptr;
  if (!has_spawned_.load(std::memory_order_relaxed)) has_spawned_ = true;
  std::string name = new_key_name(*keys_.host, spawned_mark);
  const std::uint32_t hash = hash_of_key(name);
  auto cell = make_transient<entity_cell>(keys_, std::move(name), hash, true);
  key_life& life = cell->own_life();
  const bool has_ids = has_request_ids();
  std::optional<key_end> end;
  if (!has_ids || keys_.closure() || !keys_.lifecycle().has_room()) [[unlikely]]
    end = reason_not_to_spawn(has_ids);
  if (end) [[unlikely]] {
    cell->is_closed = true;
    life.end = *std::move(end);
    keys_.directory().add(*cell);
    return cell;
  }
  try {
    cell->worker = order.make();
  } catch (...) {
    log_exception(keys_, "constructor");
    end = key_end::by_exception();
  }
  if (policy_.action == failure_action::restart) life.make = std::move(order.make);
  cell->is_new = true;
  cell->self = cell;
  keys_.lifecycle().begin(*cell);
  const bool is_ready = !end && !class_.has_start_hook && !has_idle_time_ && !is_output_held();
  if (!is_ready) cell->phase = key_phase::running;
  if (parent && !adopt(std::move(parent), *cell)) end = key_end{end_reason::parent_ended};
  keys_.directory().add(*cell);
  if (keys_.closure()) end = key_end{end_reason::node_gone};
  if (is_output_held()) [[unlikely]] {
    hold_spawn(cell, end);
  } else if (!is_ready) {
    finish_spawn(*cell, end);
  } else if (end) {
    stop(*cell, *end);
  }
  return cell;
}

// The cell stays running meanwhile, so it takes no step.
[[gnu::noinline]] void key_supervisor::hold_spawn(const std::shared_ptr<entity_cell>& cell,
                                                  const std::optional<key_end>& end) {
  turn_output::of_thread->held.add([this, cell, end](const error* problem) {
    finish_spawn(*cell, problem != nullptr ? key_end{end_reason::parent_ended, false} : end);
  });
}

// Its parent or the end of the service may have paused it meanwhile.
[[gnu::noinline]] void key_supervisor::finish_spawn(entity_cell& cell,
                                                    const std::optional<key_end>& end) {
  key_effects effects;
  cell_lock hold(cell.lock);
  cell.used = keys_.now();
  if (end && !cell.is_paused) pause(cell, *end, decides_restart(cell, *end), effects);
  if (cell.is_paused) cell.life->has_started = !class_.has_start_hook;
  if (!cell.is_paused && class_.has_start_hook) keys_.turns().push_start(cell, 0);
  keys_.turns().advance(cell, effects);
  hold.unlock();
  keys_.turns().apply(cell, effects);
}

std::shared_ptr<entity_cell> key_supervisor::closed_cell(std::string& name,
                                                         std::uint32_t hash) const {
  const bool was_spawned =
      (has_spawned_ || !keys_.setup().runners.make) && has_mark(name, spawned_mark);
  if (!was_spawned && keys_.setup().runners.make) return nullptr;
  auto cell = std::make_shared<entity_cell>(keys_, std::move(name), hash, true);
  cell->is_closed = true;
  key_end& end = cell->own_life().end;
  if (was_spawned) return cell;
  end = key_end::by(end_reason::absent, {errc::bad_input,
                                         "a service of add_spawned has no named keys: use spawn, "
                                         "or add it with add_keyed"});
  return cell;
}

[[gnu::noinline]] error key_supervisor::closure_of(const entity_cell& cell) {
  const key_end& end = cell.life->end;
  if (end.reason == end_reason::absent && end.problem) return *end.problem;
  std::string text = "the actor has ended";
  if (end.reason != end_reason::absent) text += concat({" (", to_string(end.reason), ")"});
  if (end.problem) text += ": " + end.problem->text;
  return caused_by(failure_cause::ended_actor, {errc::unavailable, std::move(text)});
}

inline bool key_supervisor::decides_restart(entity_cell& cell, const key_end& reason) const {
  if (reason.reason != end_reason::failed || policy_.action != failure_action::restart ||
      !(cell.is_spawned || restarts_named_keys_))
    return false;
  key_life& life = cell.own_life();
  if (!life.restarts) life.restarts = std::make_unique<key_restarts>(policy_);
  return life.restarts->intensity.record(keys_.now());
}

inline void key_supervisor::end_paused(entity_cell& cell, const key_end& reason,
                                       key_effects& effects) {
  if (reason.reason == end_reason::finished) cell.life->end.runs_hook &= reason.runs_hook;
  if (!cell.life->will_start || reason.reason == end_reason::failed) return;
  cell.life->end = reason;
  cell.life->will_start = false;
  if (cell.is_spawned) close(cell, effects);
  if (cell.phase == key_phase::parked) park(cell, effects);
}

[[gnu::hot, gnu::flatten]] void key_supervisor::end(entity_cell& cell, const key_end& reason,
                                                    key_effects& effects) {
  if (cell.is_paused) return end_paused(cell, reason, effects);
  if (cell.is_closed) return;
  const bool has_object = cell.worker || cell.has_bytes();
  const bool will_start = cell.is_alive && decides_restart(cell, reason);
  if (will_start || (has_object && class_.has_end_hook && reason.runs_hook) ||
      (cell.life && (cell.life->children.first() != nullptr ||
                     (cell.life->restarts && reason.reason == end_reason::failed))))
    return pause(cell, reason, will_start, effects);
  if (cell.is_spawned) {
    cell.life->end = reason;
    close(cell, effects);
  }
  conclude(cell, reason, effects);
}

[[gnu::noinline]] void key_supervisor::stop(entity_cell& cell, const key_end& reason) {
  key_effects effects;
  cell_lock hold(cell.lock);
  stop(cell, reason, effects);
  hold.unlock();
  keys_.turns().apply(cell, effects);
}

// It never ends the key at once, since that could end the next one of a chain.
void key_supervisor::stop(entity_cell& cell, const key_end& reason, key_effects& effects) {
  if (cell.is_paused) return end(cell, reason, effects);
  if (!cell.is_alive) return;
  pause(cell, reason, decides_restart(cell, reason), effects);
  if (cell.phase == key_phase::idle || cell.phase == key_phase::ready)
    return keys_.turns().advance(cell, effects);
  if (cell.life->suspended) effects.more().interrupted = std::move(cell.life->suspended);
}

[[gnu::noinline]] void key_supervisor::pause(entity_cell& cell, const key_end& reason,
                                             bool will_start, key_effects& effects) {
  key_life& life = cell.own_life();
  life.end = reason;
  life.is_counted = std::exchange(cell.is_alive, false);
  life.will_start = will_start;
  life.has_started = !keys_.turns().withdraw_start(cell, effects);
  life.has_stopped_children = false;
  cell.is_paused = true;
  if (cell.is_spawned && !will_start) close(cell, effects);
}

inline void key_supervisor::close(entity_cell& cell, key_effects& effects) {
  cell.is_closed = true;
  cell.is_new = false;
  if (cell.mailbox.first() != nullptr) keys_.turns().reject_all(cell, closure_of(cell), effects);
}

inline void key_supervisor::conclude(entity_cell& cell, const key_end& reason,
                                     key_effects& effects) {
  keys_.lifecycle().release(cell, reason, effects);
  if (!cell.life) return;
  key_life& life = *cell.life;
  if (life.watches) key_watches::end_own(cell, false, effects);
  life.restarts.reset();
  if (cell.is_spawned) {
    if (life.parent || life.make) effects.ended_actor = cell.self;
  } else if (!life.watches || life.watches->empty()) {
    cell.life.reset();
  }
}

// An actor that restarts may find its service again, and else gets `node_gone` when that has closed.
key_end key_supervisor::failure_of_handler() const {
  key_end failure = key_end::by_exception();
  if (!std::current_exception() && keys_.is_stopping() && policy_.action != failure_action::restart)
    failure.reason = end_reason::node_gone;
  return failure;
}

void key_supervisor::park(entity_cell& cell, key_effects& effects) {
  cell.phase = key_phase::parked;
  effects.more().parked = cell.shared_from_this();
}

void key_supervisor::note_suspension(entity_cell& cell, std::shared_ptr<turn> handler) {
  cell_lock hold(cell.lock);
  if (!cell.is_paused) return cell.life->suspended.swap(handler);
  hold.unlock();
  turn::post_abort(std::move(handler));
}

void key_supervisor::apply(key_effects::rare_effects& effects) {
  if (effects.interrupted) turn::post_abort(std::move(effects.interrupted));
  if (!effects.orphans.empty()) stop_children(*effects.cell, effects.orphans);
  if (effects.parked) effects.parked->keys().steps().add(effects.parked);
}

// Nothing changes these members of an actor that has ended.
[[gnu::hot]] void key_supervisor::leave_parent(entity_cell& cell) {
  key_life& life = *cell.life;
  life.make = nullptr;
  const std::shared_ptr<entity_cell> parent = std::move(life.parent);
  if (!parent) return;
  local_keys& its_keys = parent->keys();
  const bool fails_parent =
      life.end.reason == end_reason::failed &&
      cell.keys().supervisor().policy_.action == failure_action::fail_parent &&
      !its_keys.setup().saves();
  key_effects effects;
  cell_lock hold(parent->lock);
  parent->life->children.remove(life);
  if (!parent->is_paused && !fails_parent) [[likely]]
    return;
  if (parent->phase == key_phase::parked && parent->life->children.first() == nullptr)
    park(*parent, effects);
  if (fails_parent) its_keys.supervisor().stop(*parent, life.end, effects);
  hold.unlock();
  its_keys.turns().apply(*parent, effects);
}

void key_supervisor::proceed(entity_cell& cell, const std::shared_ptr<task_scope>& scope) {
  cell.lock.lock();
  if (cell.phase != key_phase::parked) return cell.lock.unlock();
  const key_life& life = *cell.life;
  if (life.children.first() != nullptr) return stop_children(cell);
  const bool may_start = life.will_start && !keys_.closure();
  if (may_start && life.has_pause) return start(cell);
  end_object(cell, scope);
}

void key_supervisor::stop_children(entity_cell& cell) {
  cell_lock hold(cell.lock, std::adopt_lock);
  if (std::exchange(cell.life->has_stopped_children, true)) return;
  const std::vector<std::shared_ptr<entity_cell>> children = children_of(cell);
  hold.unlock();
  stop_children(cell, children);
}

std::vector<std::shared_ptr<entity_cell>> key_supervisor::children_of(const entity_cell& cell) {
  std::vector<std::shared_ptr<entity_cell>> children;
  for (key_life* child = cell.life ? cell.life->children.first() : nullptr; child != nullptr;
       child = child->next_sibling)
    children.push_back(child->cell.shared_from_this());
  return children;
}

void key_supervisor::stop_children(const entity_cell& cell,
                                   const std::vector<std::shared_ptr<entity_cell>>& children) {
  const bool stops_node = cell.keys().closure().code == errc::stopping;
  for (const std::shared_ptr<entity_cell>& child : children) {
    key_watches::unlink(*child, cell);  // The end of the child must not undo a restart.
    const bool is_gone = stops_node || child->keys().closure();
    child->keys().supervisor().stop(*child,
                                    {is_gone ? end_reason::node_gone : end_reason::parent_ended});
  }
}

void key_supervisor::end_object(entity_cell& cell, const std::shared_ptr<task_scope>& scope) {
  cell_lock hold(cell.lock, std::adopt_lock);
  key_life& life = *cell.life;
  key_effects effects;
  cell.phase = key_phase::running;
  if (keys_.closure()) end(cell, {end_reason::node_gone}, effects);
  const actor_end event{life.end.reason, life.end.problem_or_none(), life.will_start};
  const bool has_hook = std::exchange(life.has_started, false) && class_.has_end_hook &&
                        life.end.runs_hook && runs_end_hooks_;
  const bool gives_up = life.restarts && !life.will_start && event.reason == end_reason::failed;
  const std::optional<std::string> bytes =
      has_hook && cell.extras ? cell.extras->bytes : std::nullopt;
  if (has_hook) {
    hold.unlock();
    run_end_hook(cell, bytes, event, scope);
    hold.lock();
  }
  if (life.children.first() == nullptr) {
    hold.unlock();
    if (gives_up) log_giving_up(keys_, event.problem);
    cell.worker.reset();
    hold.lock();
  }
  if (life.children.first() != nullptr) {
    cell.phase = key_phase::parked;  // Its hook has spawned them. The last to end has it proceed.
  } else if (life.will_start) {
    const time_point now = keys_.now();
    supervision::child_lifecycle& child = life.restarts->child;
    child.wait_until(now + child.next_pause(now, scope->random.uniform()));
    life.has_pause = true;
    keys_.lifecycle().forget_object(cell, life.end, effects);
    key_watches::end_own(cell, true, effects);
    cell.phase = key_phase::parked;
    keys_.lifecycle().set_alarm(cell, child.due(), effects);
  } else {
    cell.is_paused = cell.is_cleared = life.has_pause = false;
    cell.is_alive = life.is_counted;
    conclude(cell, key_end(life.end), effects);
    keys_.turns().advance(cell, effects);
  }
  hold.unlock();
  keys_.turns().apply(cell, effects);
}

void key_supervisor::start(entity_cell& cell) {
  cell_lock hold(cell.lock, std::adopt_lock);
  key_life& life = *cell.life;
  key_effects effects;
  const time_point now = keys_.now();
  if (life.restarts && now < life.restarts->child.due()) {  // An earlier alarm has rung.
    keys_.lifecycle().set_alarm(cell, life.restarts->child.due(), effects);
    hold.unlock();
    return keys_.turns().apply(cell, effects);
  }
  const std::uint64_t restarts = life.restarts ? life.restarts->child.start().value : 0;
  if (life.restarts) life.restarts->child.started(now);
  cell.phase = key_phase::running;
  cell.is_paused = life.has_pause = false;
  cell.is_alive = true;
  hold.unlock();
  const std::optional<key_end> reason = make_object(cell);
  hold.lock();
  cell.used = now;
  if (reason) end(cell, *reason, effects);
  if (reason && !cell.is_paused) effects.worker = std::move(cell.worker);
  if (cell.is_alive && class_.has_start_hook) keys_.turns().push_start(cell, restarts);
  keys_.turns().advance(cell, effects);
  hold.unlock();
  keys_.turns().apply(cell, effects);
}

const char* defect_of_lifetime(const entity_cell& cell) {
  if (!cell.is_spawned || !cell.is_alive) return nullptr;
  if (cell.is_closed) return "live again after their end";
  if (const entity_cell* const parent = cell.life->parent.get())
    return parent->exists() ? nullptr : "have outlived their parent";
  constexpr long own_references = 2;  // that of its pin, and that of the search
  const bool is_unreachable = cell.self.use_count() <= own_references && !cell.is_busy() &&
                              !cell.has_timers() && !cell.alarm && !cell.life->has_address;
  return is_unreachable ? "have no parent, handle or timer, and never end" : nullptr;
}

}  // namespace troupe::detail
