#include "runtime/service/keys/key_ledger.hpp"

#include <troupe/resilience/retry_backoff.hpp>

#include "messages/failure_rules.hpp"
#include "runtime/service/keys/prefetch.hpp"
#include "runtime/service/service_id.hpp"

namespace troupe::detail {
namespace {

// Enough to keep a worker busy, and few enough to leave slots to callers.
std::size_t max_active_turns(const service_options& options) {
  constexpr std::size_t turns_per_worker = 24;
  return std::clamp<std::size_t>(options.waiting_limit / 4, options.workers,
                                 turns_per_worker * options.workers);
}

// The cluster finds circles across nodes, and shares a hot key among the callers of all nodes.
bool is_for_cluster(const key_cell& cell, const key_message& message, std::size_t max_ahead) {
  if (!message.is_call() || !cell.is_busy()) return false;
  const duration wait = cell.turn_time.mean * std::ssize(cell.mailbox);
  return message.is_awaited || cell.mailbox.size() >= max_ahead ||
         wait > (message.request.deadline - message.request.sent) / 8;
}

// The other members wait for a key that moves, so its waiting messages get only this long. The loan keeps the time.
time_point deadline_of_move(key_cell& cell, time_point now) {
  constexpr duration max_delay = std::chrono::seconds(5);
  const auto loan = std::ranges::find(cell.mailbox.rbegin(), cell.mailbox.rend(),
                                      message_kind::loan, &key_message::kind);
  if (loan == cell.mailbox.rend()) return time_point::max();
  if (loan->request.deadline == time_point()) loan->request.deadline = now + max_delay;
  return loan->request.deadline;
}

// A long list has left the processor's cache. A cell is loaded one step before the message that it points to.
key_cell& take_ready(turn_window& window) {
  key_cell& cell = *window.ready.front();
  window.ready.pop_front();
  cell.ready_in ^= window.bit;
  auto next = window.ready.begin();
  if (next == window.ready.end()) return cell;
  if (!(*next)->mailbox.empty()) prefetch((*next)->mailbox.front());
  if (++next != window.ready.end()) prefetch(**next);
  return cell;
}

}  // namespace

key_ledger::key_ledger(const std::string& path, const key_setup& setup,
                       const service_options& options)
    : setup_(setup),
      id_(service_id(path)),
      cells_(path.substr(path.find('/') + 1), setup),
      mailboxes_(setup.max_messages(), setup.cluster ? SIZE_MAX : options.waiting_limit),
      of_sends_{1, max_active_turns(options), std::max(options.waiting_limit, options.workers)},
      of_awaited_{2, max_active_turns(options), SIZE_MAX} {}

turn_window* key_ledger::window_for(const key_cell& cell, const key_message& first) {
  if (first.kind == message_kind::loan) return nullptr;
  if (first.kind == message_kind::admitted_call || (cell.crowd && cell.crowd->admitted > 0))
    return &of_awaited_;
  return first.is_send() ? &of_sends_ : nullptr;
}

std::optional<error> key_ledger::submit(const std::string& key, key_mailbox& added,
                                        bool sender_waits, key_steps& steps) {
  if (!serves(key)) return std::nullopt;
  if (closure_) return closure_;
  const key_message& message = added.front();
  key_cell* const found = cells_.find(key);
  key_cell& cell = found != nullptr ? *found : cells_.find_or_add(key);
  if (setup_.cluster && is_for_cluster(cell, message, setup_.max_ahead)) return std::nullopt;
  error problem = accept(cell, added, sender_waits, steps);
  if (!problem) return std::optional<error>(std::in_place);
  // A watched key whose first message fails has ended, unless that will come again.
  if (!cell.is_busy() && (found == nullptr || !sender_waits)) cells_.rest(cell, steps);
  return problem;
}

error key_ledger::accept(key_cell& cell, key_mailbox& added, bool sender_waits, key_steps& steps) {
  const key_message& message = added.front();
  if (!cell.is_busy()) {
    if (!cell.is_alive) {
      if (error problem = cells_.check_beginning(message.kind)) return problem;
    }
    if (turn_window* const window = window_for(cell, message);
        window == nullptr || window->is_free()) {
      begin_turn(cell, added, window, steps);
      return {};
    }
  }
  if (error problem = mailboxes_.make_room(cell, message, sender_waits, steps)) return problem;
  enqueue(cell, added, steps);
  return {};
}

void key_ledger::enqueue(key_cell& cell, key_mailbox& added, key_steps& steps) {
  mailboxes_.add(cell, added, steps);
  if (!cell.is_held()) advance(cell, steps);
}

[[gnu::hot, gnu::flatten, gnu::noinline]] void key_ledger::advance(key_cell& cell, key_steps& steps,
                                                                   const turn_window* granted) {
  while (!cell.is_held()) {
    if (cells_.due_timer(cell, steps.now) != nullptr && !std::exchange(cell.awaits_timer, true)) {
      key_mailbox added;
      added.emplace_back(outgoing_request{.content = {}, .deadline = {}, .sent = steps.now},
                         message_kind::timer);
      mailboxes_.add(cell, added, steps);
    }
    if (cell.mailbox.empty()) return cells_.rest(cell, steps);
    turn_window* const window = window_for(cell, cell.mailbox.front());
    if (window != nullptr && window != granted && !window->is_free()) {
      if ((cell.ready_in & window->bit) == 0) window->ready.push_back(&cell);
      cell.ready_in |= window->bit;
      return;
    }
    begin_first(cell, window, steps);
  }
}

void key_ledger::begin_first(key_cell& cell, turn_window* window, key_steps& steps) {
  const key_message& first = cell.mailbox.front();
  error problem = first.is_call() ? key_mailboxes::check_first_call(cell, steps.now) : error();
  key_mailbox taken;
  mailboxes_.take(cell, cell.mailbox.begin(), taken);
  if (first.kind == message_kind::timer) return begin_timer(cell, taken, window, steps);
  if (first.kind == message_kind::loan) {
    steps.more().loans.emplace_back(std::move(taken), cells_.lend_to_cluster(cell));
    return;
  }
  if (!problem && !cell.is_alive) problem = cells_.check_beginning(first.kind);
  if (problem) return steps.fail(cell, std::move(taken), problem);
  begin_turn(cell, taken, window, steps);
}

[[gnu::noinline]] void key_ledger::begin_timer(key_cell& cell, key_mailbox& taken,
                                               turn_window* window, key_steps& steps) {
  cell.awaits_timer = false;
  const key_timers::value_type* const timer = cells_.due_timer(cell, steps.now);
  if (timer == nullptr) return;  // An earlier message has cancelled it.
  outgoing_request& request = taken.front().request;
  request.content = timer->second.message;
  request.origin = {.source = call_origin::kind::timer, .is_repeated = timer->second.attempts > 0};
  key_turn& turn = begin_turn(cell, taken, window, steps);
  turn.is_timer = true;
  turn.state.timers.erase(turn.state.timers.find(timer->first));
}

key_turn& key_ledger::begin_turn(key_cell& cell, key_mailbox& taken, turn_window* window,
                                 key_steps& steps) {
  auto owned = std::make_shared<key_turn>();
  key_turn& turn = *owned;
  turn.self.swap(owned);
  turn.key.append(*cell.name);
  if (setup_.cluster) turn.service = cells_.service();
  turn.hold = ++last_hold_;
  turn.taken.splice(turn.taken.end(), taken);
  turn.request.swap(turn.message().request.content);
  turn.cell = &cell;
  turn.start = steps.now;
  turn.window = window;
  if (window != nullptr) {
    ++window->active;
    ++window->open;
  }
  if (window == &of_awaited_ && turn.message().kind != message_kind::admitted_call) {
    auto& waiting = turn.message().request.origin.waiting;
    std::shift_right(waiting.begin(), waiting.end(), 1);
    waiting.front() = id_;
  }
  cell.turn = &turn;
  cells_.lend(cell, turn.state);
  ++open_turns_;
  steps.run(turn);
  return turn;
}

void key_ledger::begin_ready(key_steps& steps) {
  const auto fill = [&](turn_window& window) {
    while (!window.ready.empty() && window.has_room()) advance(take_ready(window), steps, &window);
  };
  fill(of_awaited_);
  fill(of_sends_);
  if (steps.next_due >= next_tick_) return;
  next_tick_ = steps.next_due;
  steps.more().wakes_alarm = true;
}

void key_ledger::suspend(key_turn& turn) noexcept {
  if (turn.window != nullptr && std::exchange(turn.is_active, false)) --turn.window->active;
}

bool key_ledger::pause(key_turn& turn, const error& problem, key_steps& steps) {
  using namespace std::chrono_literals;
  const failure_verdict verdict = verdict_on(problem);
  if (turn.cell == nullptr || verdict.is_final || verdict.uses_attempt ||
      problem.code == errc::stopping)
    return false;
  const duration backoff = resilience::exponential_backoff(1ms, 1s, ++turn.rejections);
  time_point due = steps.now + std::clamp<duration>(problem.retry_after, backoff, 1s);
  outgoing_request& request = turn.message().request;
  const bool moves = !serves(turn.key) && setup_.cluster && !setup_.cluster->is_own(turn.key);
  if (const time_point last = moves ? deadline_of_move(*turn.cell, steps.now) : time_point::max();
      last != time_point::max()) {
    request.deadline = std::min(request.deadline, last);
    // There is no time to wait for the breaker, so the send passes as work that the service has accepted.
    if (is_caused_by(failure_cause::breaker, problem) &&
        std::exchange(request.origin.waiting.front(), id_) != id_)
      due = steps.now;
  }
  if (due >= request.deadline) return false;
  // Other keys go on. Further turns stay active, so that a service which rejects everything gets few attempts.
  constexpr std::size_t max_set_aside = 1024;
  if (turn.window->open - turn.window->active < max_set_aside) suspend(turn);
  paused_.emplace(due, &turn);
  steps.tick_by(due);
  return true;
}

std::shared_ptr<key_turn> key_ledger::end_turn(key_turn& turn) noexcept {
  suspend(turn);
  if (turn.window != nullptr) --turn.window->open;
  --open_turns_;
  return std::move(turn.self);
}

void key_ledger::free_key(key_turn& turn, key_state* changed, key_steps& steps) {
  if (turn.cell == nullptr) return;
  key_cell& cell = *std::exchange(turn.cell, nullptr);
  cell.turn = nullptr;
  cell.used = steps.now;
  cell.busy_time += steps.now - turn.start;
  cell.turn_time.record(steps.now - turn.start);
  if (changed != nullptr) {
    cells_.store(cell, *changed, steps);
    if (cell.extras) ++cell.extras->version;
  } else if (!cell.has_bytes()) {
    cells_.end(cell, steps);
  }
  advance(cell, steps);
}

void key_ledger::fail_call(const key_mailboxes::call_id& call, const error& reason,
                           key_steps& steps) {
  if (key_cell* const cell = mailboxes_.fail(call, reason, steps)) advance(*cell, steps);
}

time_point key_ledger::fail_calls(time_point latest_deadline, const error& reason,
                                  key_steps& steps) {
  while (const std::optional<key_mailboxes::call_id> call = mailboxes_.first_call()) {
    if (call->first > latest_deadline) return call->first;
    fail_call(*call, reason, steps);
  }
  return time_point::max();
}

time_point key_ledger::tick(key_steps& steps) {
  steps.tick_by(fail_calls(steps.now, waited_too_long_for_key(), steps));
  while (!paused_.empty() && paused_.begin()->first <= steps.now) {
    key_turn& turn = *paused_.extract(paused_.begin()).mapped();
    turn.start = steps.now;
    steps.run(turn);
  }
  if (!paused_.empty()) steps.tick_by(paused_.begin()->first);
  constexpr int max_keys_in_tick = 4096;  // Senders wait for the lock meanwhile.
  for (int count = 0; count < max_keys_in_tick; ++count) {
    key_cell* const cell = cells_.take_due(steps);
    if (cell == nullptr) return next_tick_ = steps.next_due;
    advance(*cell, steps);
  }
  return next_tick_ = steps.now;
}

void key_ledger::clear(const error& reason, key_steps& steps) {
  for (auto& [name, cell] : cells_.all()) {
    if (cell.turn != nullptr) cell.turn->cell = nullptr;
    key_mailbox taken;
    while (!cell.mailbox.empty()) mailboxes_.take(cell, cell.mailbox.begin(), taken);
    if (!taken.empty()) steps.fail(cell, std::move(taken), reason);
  }
  for (const auto& [due, turn] : std::exchange(paused_, {})) steps.more().given_up.push_back(turn);
  of_sends_.ready.clear();
  of_awaited_.ready.clear();
  cells_.clear(steps);
}

void key_ledger::close(const error& reason, key_steps& steps) {
  if (!closure_) closure_ = reason;
  gate_ = nullptr;
  clear(reason, steps);
}

}  // namespace troupe::detail
