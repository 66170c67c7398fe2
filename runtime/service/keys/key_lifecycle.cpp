#include "runtime/service/keys/key_lifecycle.hpp"

#include <troupe/resilience/retry_backoff.hpp>
#include <troupe/support/text.hpp>

#include "messages/failure_rules.hpp"
#include "runtime/service/keys/local_keys.hpp"

namespace troupe::detail {
namespace {

// A key that its cluster does not admit runs no timer and does not expire, since it may be on its way to another node.
constexpr duration pause_at_gate = std::chrono::milliseconds(250);

time_point next_run(const key_timers::value_type& named) {
  return std::max(named.second.due, named.second.retry);
}

key_timers::iterator first_timer(entity_cell& cell) {
  return std::ranges::min_element(cell.extras->timers, {}, next_run);
}

end_reason reason_of_rest(const entity_cell& cell) {
  return cell.is_alive ? end_reason::expired : end_reason::absent;
}

// Such an entity equals a new one, and nothing depends on it.
bool is_vacant(const entity_cell& cell, const key_state& state) {
  const key_life* const life = cell.life.get();
  return state.is_unchanged && state.timers.empty() && !(state.output && state.output->has_watch) &&
         !cell.keys().setup().worker().has_end_hook &&
         (!cell.extras || cell.extras->watches.empty()) &&
         (life == nullptr ||
          (life->children.first() == nullptr && (!life->watches || life->watches->empty())));
}

// The cluster ends a stored key, and says when its due timer runs.
bool is_left_to_cluster(const entity_cell& cell) {
  return cell.is_stored() && (cell.awaits_timer || !cell.has_timers());
}

}  // namespace

key_lifecycle::key_lifecycle(std::string service, const key_setup& setup, service_host& host,
                             const void* system, std::size_t threads)
    : service_(std::move(service)),
      setup_(setup),
      host_(host),
      system_(system),
      alive_(threads, setup.options.max_keys) {}

[[gnu::noinline]] error key_lifecycle::reason_not_to_begin(message_kind kind) const {
  return kind == message_kind::notice ? unwanted_notice() : no_room();
}

[[gnu::noinline]] error key_lifecycle::no_room() const {
  return caused_by(failure_cause::limit,
                   {errc::overloaded,
                    concat({"the service '", service_, "' has as many keys as max_keys allows"})});
}

void key_lifecycle::begin(entity_cell& cell) noexcept {
  if (cell.is_alive || cell.is_paused) return;
  cell.is_alive = true;
  alive_.add(pool_thread_index(system_), 1);
}

void key_lifecycle::lend(entity_cell& cell, key_state& state) {
  begin(cell);
  state.worker.swap(cell.worker);
  if (!cell.extras) return;
  if (!setup_.saves()) return state.timers.swap(cell.extras->timers);
  state.bytes = cell.extras->bytes;
  if (!cell.extras->timers.empty()) state.timers = cell.extras->timers;
}

void key_lifecycle::store(entity_cell& cell, key_state& state, const key_end& loss,
                          key_effects& effects) {
  const bool has_failed = loss.problem != nullptr;
  if (setup_.saves() && !cell.has_bytes() && is_vacant(cell, state)) return end(cell, {}, effects);
  if (state.is_erased || has_failed ||
      !(setup_.saves() ? state.bytes.has_value() : state.worker != nullptr)) {
    if (!setup_.saves()) cell.worker.swap(state.worker);
    const bool is_erased = state.is_erased && !has_failed;
    return end(cell, is_erased ? key_end{end_reason::finished, !setup_.saves()} : loss, effects);
  }
  cell.worker.swap(state.worker);
  if (!setup_.saves() && state.timers.empty()) return;
  cell.more().bytes.swap(state.bytes);
  cell.extras->timers.swap(state.timers);
  cell.extras->next_start = start_reason::restarted;
}

[[gnu::noinline]] void key_lifecycle::end(entity_cell& cell, const key_end& reason,
                                          key_effects& effects) {
  key_supervisor& supervisor = cell.keys().supervisor();
  supervisor.is_for(cell) ? supervisor.end(cell, reason, effects) : release(cell, reason, effects);
}

void key_lifecycle::release(entity_cell& cell, const key_end& reason, key_effects& effects) {
  if (std::exchange(cell.is_alive, false) && !cell.is_stored())
    alive_.add(pool_thread_index(system_), -1);
  if (cell.phase != key_phase::running && cell.worker) effects.worker = std::move(cell.worker);
  if (cell.life && cell.life->children.first() != nullptr) {
    effects.more().cell = cell.shared_from_this();
    effects.rare->orphans = key_supervisor::children_of(cell);
  }
  if (cell.extras || cell.alarm) end_extras(cell, reason, effects);
}

void key_lifecycle::forget_object(entity_cell& cell, const key_end& reason, key_effects& effects) {
  watch_list kept;
  if (cell.extras) {
    watch_list& all = cell.extras->watches;
    for (auto next = all.begin(); next != all.end();) {
      const auto watch = next++;
      if (cell.is_spawned || (*watch)->is_link) kept.splice(kept.end(), all, watch);
    }
  }
  end_extras(cell, reason, effects);
  if (!kept.empty()) cell.more().watches.swap(kept);
}

[[gnu::noinline]] void key_lifecycle::end_extras(entity_cell& cell, const key_end& reason,
                                                 key_effects& effects) {
  if (cell.alarm) {
    alarm_shard& shard = shard_of(cell);
    const std::lock_guard hold(shard.lock);
    shard.schedule.remove(*cell.alarm);
  }
  cell.alarm.reset();
  if (!cell.extras) return;
  cell.keys().watches().take_all(cell, reason, effects);
  if (setup_.cluster && cell.has_bytes() && reason.reason != end_reason::node_gone)
    setup_.cluster->note_end(cell.name, cell.extras->version);
  const std::uint32_t deferred_calls = cell.extras->deferred_calls;
  effects.more().ended.push_back(std::move(cell.extras));
  if (deferred_calls > 0) cell.more().deferred_calls = deferred_calls;
}

[[gnu::noinline]] void key_lifecycle::rest(entity_cell& cell, key_effects& effects) {
  if (is_left_to_cluster(cell)) return;
  if (cell.has_timers()) {
    const time_point due = next_run(*first_timer(cell));
    const time_point earliest = cell.keys().admits(cell) ? due : host_.now() + pause_at_gate;
    return set_alarm(cell, std::max(due, earliest), effects);
  }
  if (cell.is_alive) {
    const duration idle_time = setup_.options.idle_time;
    if (idle_time <= duration{0}) return;
    const time_point now = host_.now();
    if (const duration left = idle_time - (now - cell.used); left > duration{0})
      return set_alarm(cell, deadline_after(now, left), effects);
    if (!cell.keys().admits(cell)) return set_alarm(cell, now + pause_at_gate, effects);
  }
  // One that is closed was still busy after its end, and may have got watches meanwhile.
  cell.is_closed ? cell.keys().watches().take_all(cell, cell.life->end, effects)
                 : end(cell, {reason_of_rest(cell)}, effects);
  if (cell.is_paused) return key_supervisor::park(cell, effects);
  cell.turn_time = {};
  if (cell.listed_in == 0 && cell.self) effects.pin = std::move(cell.self);
}

[[gnu::noinline]] key_timers::value_type* key_lifecycle::due_timer(entity_cell& cell) const {
  if (!cell.has_timers()) return nullptr;
  const auto first = first_timer(cell);
  // Most timers are time limits that are far off, for which the time of the latest tick is exact enough.
  constexpr duration far_off = std::chrono::milliseconds(100);
  const loop* const near = cell.keys().scheduler().near();
  if (near != nullptr && !near->has_ticked() && next_run(*first) > near->now() + far_off)
    return nullptr;
  return next_run(*first) <= host_.now() ? &*first : nullptr;
}

bool key_lifecycle::retry_timer(entity_cell& cell, const error& problem, time_point now) const {
  using namespace std::chrono_literals;
  const auto first = first_timer(cell);
  key_timer& timer = first->second;
  if (setup_.cluster) {
    if (!setup_.cluster->fail_timer(cell.name, timer, problem, now))
      cell.extras->timers.erase(first);
    return true;
  }
  timer.retry = now + resilience::exponential_backoff(100ms, 10s, ++timer.attempts);
  if (!verdict_on(problem).is_final &&
      now - timer.due < setup_.options.give_up_after.value_or(duration::max()))
    return true;
  cell.extras->timers.erase(first);  // Its request still has the message.
  return false;
}

std::shared_ptr<void> key_lifecycle::lend_to_lane(entity_cell& cell, const key_message& message,
                                                  time_point now, key_effects& effects) {
  cell.phase = key_phase::held;
  cell.extras->borrower = &message;
  cell.used = now;
  if (!message.is_call()) set_alarm(cell, now + cell.send_time(), effects);
  return std::move(cell.worker);
}

bool key_lifecycle::ends_late_borrow(entity_cell& cell, time_point now, key_effects& effects) {
  if (!cell.extras || cell.extras->borrower == nullptr) return false;
  const time_point deadline = cell.used + cell.send_time();
  if (now < deadline) set_alarm(cell, deadline, effects);
  return now >= deadline && std::exchange(cell.extras->borrower, nullptr) != nullptr;
}

void key_lifecycle::set_alarm(entity_cell& cell, time_point due, key_effects& effects) {
  if (!cell.alarm) cell.alarm = std::make_unique<key_alarm>(key_alarm{{}, &cell});
  if (cell.alarm->due <= due) return;
  cell.alarm->due = due;
  effects.ring_by(due);
  alarm_shard& shard = shard_of(cell);
  const std::lock_guard hold(shard.lock);
  shard.schedule.set(*cell.alarm, due);
}

std::vector<std::shared_ptr<entity_cell>> key_lifecycle::take_due(time_point now) {
  constexpr std::size_t max_keys_of_shard = 256;  // Other actors need the thread too.
  std::vector<std::pair<time_point, std::shared_ptr<entity_cell>>> due;
  for (alarm_shard& shard : alarms_) {
    const std::lock_guard hold(shard.lock);
    for (std::size_t count = 0; count < max_keys_of_shard; ++count) {
      const time_point time = shard.schedule.next_due();
      const key_alarm* const alarm = shard.schedule.take_due(now);
      if (alarm == nullptr) break;
      due.emplace_back(time, alarm->cell->shared_from_this());  // A key with an alarm is pinned.
    }
  }
  std::ranges::stable_sort(due, {}, [](const auto& entry) { return entry.first; });
  std::vector<std::shared_ptr<entity_cell>> cells;
  cells.reserve(due.size());
  for (auto& entry : due) cells.push_back(std::move(entry.second));
  return cells;
}

time_point key_lifecycle::next_alarm() const {
  time_point next = time_point::max();
  for (const alarm_shard& shard : alarms_) {
    const std::lock_guard hold(shard.lock);
    next = std::min(next, shard.schedule.next_due());
  }
  return next;
}

}  // namespace troupe::detail
