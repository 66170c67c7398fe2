#include "runtime/service/keys/key_cells.hpp"

#include <troupe/resilience/retry_backoff.hpp>
#include <troupe/support/text.hpp>

#include "messages/failure_rules.hpp"

namespace troupe::detail {
namespace {

time_point next_run(const key_timers::value_type& named) {
  return std::max(named.second.due, named.second.retry);
}

key_timers::iterator first_timer(key_cell& cell) {
  return std::ranges::min_element(cell.extras->timers, {}, next_run);
}

}  // namespace

[[gnu::noinline]] key_cell& key_cells::find_or_add(const std::string& name) {
  auto& [own_name, cell] = *cells_.try_emplace(name).first;
  cell.name = &own_name;
  return cell;
}

[[gnu::noinline]] error key_cells::check_beginning(message_kind kind) const {
  if (kind == message_kind::notice) return {errc::unavailable, "the watching key has ended"};
  if (alive_ < setup_.options.max_keys) return {};
  return caused_by(failure_cause::limit,
                   {errc::overloaded,
                    concat({"the service '", service_, "' has as many keys as max_keys allows"})});
}

void key_cells::lend(key_cell& cell, key_state& state) {
  if (!std::exchange(cell.is_alive, true)) ++alive_;
  state.worker.swap(cell.worker);
  if (!cell.extras) return;
  if (!setup_.saves) return state.timers.swap(cell.extras->timers);
  state.bytes = cell.extras->bytes;
  state.timers = cell.extras->timers;
}

[[gnu::noinline]] key_contents key_cells::lend_to_cluster(key_cell& cell) {
  key_contents contents{.version = cell.more().version,
                        .busy_time = cell.busy_time,
                        .turn_time = cell.turn_time.mean};
  lend(cell, contents.state);
  cell.is_lent = true;
  return contents;
}

void key_cells::store(key_cell& cell, key_state& state, key_steps& steps) {
  if (state.is_erased || !(setup_.saves ? state.bytes.has_value() : state.worker != nullptr))
    return end(cell, steps);
  cell.worker.swap(state.worker);
  if (!setup_.saves && state.timers.empty()) return;
  cell.more().bytes.swap(state.bytes);
  cell.extras->timers.swap(state.timers);
}

[[gnu::noinline]] void key_cells::end(key_cell& cell, key_steps& steps) {
  if (std::exchange(cell.is_alive, false)) --alive_;
  if (std::exchange(cell.has_alarm, false)) schedule_.erase(cell.alarm);
  if (cell.worker) steps.more().old_states.push_back({.worker = std::move(cell.worker)});
  if (!cell.extras) return;
  key_extras& extras = *cell.extras;
  extras.bytes.reset();
  steps.more().old_states.push_back({.timers = std::exchange(extras.timers, {})});
  watches_ -= extras.watches.size();
  std::ranges::move(std::exchange(extras.watches, {}), std::back_inserter(steps.more().notices));
}

void key_cells::rest(key_cell& cell, key_steps& steps) {
  if (cell.has_timers()) {
    if (!setup_.cluster) set_alarm(cell, next_run(*first_timer(cell)), steps);
    return;
  }
  const duration idle_time = setup_.options.idle_time;
  if (cell.is_alive && idle_time <= duration{0}) return;
  if (const duration left = idle_time - (steps.now - cell.used);
      cell.is_alive && left > duration{0})
    return set_alarm(cell, deadline_after(steps.now, left), steps);
  end(cell, steps);
  latest_ = nullptr;
  if (cell.ready_in == 0) cells_.erase(cells_.find(*cell.name));
}

void key_cells::clear(key_steps& steps) {
  for (auto& [name, cell] : cells_) end(cell, steps);
  latest_ = nullptr;
  cells_.clear();
}

error key_cells::watch(const std::string& name, key_watch& added, bool is_new, key_steps& steps) {
  const key_cell* const found = find(name);
  if (found == nullptr && !is_new) {
    steps.more().notices.push_back(std::move(added));
    return {};
  }
  ++watches_since_search_;
  const std::size_t own = found != nullptr && found->extras ? found->extras->watches.size() : 0;
  if (watches_ >= setup_.max_messages() || own >= setup_.max_messages() / 2) {
    return caused_by(failure_cause::limit,
                     {errc::overloaded, "there are as many watches as max_messages allows"});
  }
  find_or_add(name).more().watches.push_back(std::move(added));
  ++watches_;
  return {};
}

key_cells::watcher_set key_cells::watchers_to_check() {
  watcher_set watchers;
  if (watches_since_search_ < watches_ / 16) return watchers;
  watches_since_search_ = 0;
  for (const auto& [name, cell] : cells_) {
    if (!cell.extras) continue;
    for (const key_watch& each : cell.extras->watches) watchers.insert(each.watcher);
  }
  return watchers;
}

std::vector<key_watch> key_cells::forget_watchers(const watcher_set& gone) {
  std::vector<key_watch> forgotten;
  for (auto& [name, cell] : cells_) {
    if (!cell.extras || !cell.is_alive)
      continue;  // Its watches are the bound of a key that has not begun.
    for (key_watch& each : std::exchange(cell.extras->watches, {}))
      (gone.contains(each.watcher) ? forgotten : cell.extras->watches).push_back(std::move(each));
  }
  watches_ -= forgotten.size();
  return forgotten;
}

key_timers::value_type* key_cells::due_timer(key_cell& cell, time_point now) const {
  if (!cell.has_timers() || setup_.cluster) return nullptr;
  const auto first = first_timer(cell);
  return next_run(*first) <= now ? &*first : nullptr;
}

bool key_cells::retry_timer(key_cell& cell, const error& problem, key_steps& steps) const {
  using namespace std::chrono_literals;
  const auto first = first_timer(cell);
  key_timer& timer = first->second;
  timer.retry = steps.now + resilience::exponential_backoff(100ms, 10s, ++timer.attempts);
  if (!verdict_on(problem).is_final &&
      steps.now - timer.due < setup_.options.give_up_after.value_or(duration::max()))
    return true;
  cell.extras->timers.erase(first);  // Its turn still has the message.
  return false;
}

void key_cells::set_alarm(key_cell& cell, time_point due, key_steps& steps) {
  if (cell.has_alarm && cell.alarm->first <= due) return;
  if (std::exchange(cell.has_alarm, true)) schedule_.erase(cell.alarm);
  cell.alarm = schedule_.emplace_hint(schedule_.end(), due, &cell);
  steps.tick_by(due);
}

time_point key_cells::next_timer() const {
  const auto first = std::ranges::find_if(
      schedule_, [](const auto& planned) { return planned.second->has_timers(); });
  return first == schedule_.end() ? time_point::max() : first->first;
}

key_cell* key_cells::take_due(key_steps& steps) {
  if (schedule_.empty()) return nullptr;
  const auto [due, cell] = *schedule_.begin();
  if (due > steps.now) {
    steps.tick_by(due);
    return nullptr;
  }
  schedule_.erase(schedule_.begin());
  cell->has_alarm = false;
  return cell;
}

}  // namespace troupe::detail
