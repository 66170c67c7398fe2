#include "runtime/service/keys/key_permits.hpp"

#include <troupe/resilience/retry_backoff.hpp>

#include "messages/failure_rules.hpp"
#include "runtime/service/keys/local_keys.hpp"

namespace troupe::detail {
namespace {

/// The permits that this thread is asking for. A key that is listed again meanwhile is left to that loop.
// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): each thread has its own
thread_local const key_permits* permits_of_thread = nullptr;

// An operator may hold a breaker open for ever, while the other members wait for a key that moves.
time_point deadline_of_move(const entity_cell& cell, time_point now) {
  constexpr duration max_delay = std::chrono::seconds(5);
  if (!cell.extras || cell.extras->deadline_of_move == time_point()) return time_point::max();
  time_point& deadline = cell.extras->deadline_of_move;
  if (deadline == time_point::max()) deadline = now + max_delay;
  return deadline;
}

// No sender could repeat a timer or a notice that is lost on its way to the handler. Without `save`, it is known whether
// that has begun.
bool may_repeat_own_message(const key_request& request, const error& problem) {
  constexpr std::uint32_t max_attempts = 20;
  const local_keys& keys = request.cell->keys();
  return request.kind != message_kind::send && !keys.setup().saves() && !keys.closure() &&
         request.handler == key_request::progress::not_begun && request.rejections < max_attempts &&
         verdict_on(problem).has_fallback && problem.cause != failure_cause::validator;
}

}  // namespace

key_permits::key_permits(local_keys& keys, const service_options& options)
    : keys_(keys),
      of_sends_{max_active_messages(options),
                std::max(options.waiting_limit, options.worker_count())},
      of_awaited_{max_active_messages(options), SIZE_MAX} {}

permit_window* key_permits::window_for(const entity_cell& cell) {
  const key_message* const first = cell.mailbox.first();
  if (first == nullptr || first->kind == message_kind::command) return nullptr;
  const waiting_calls* const calls = cell.mailbox.calls();
  if (first->kind == message_kind::admitted_call || (calls != nullptr && calls->admitted > 0))
    return &of_awaited_;
  return first->is_send() ? &of_sends_ : nullptr;
}

inline void key_permits::publish_room() {
  const bool is_full = !of_sends_.has_room() || !of_awaited_.has_room();
  if (is_full != is_full_.load(std::memory_order_relaxed)) is_full_ = is_full;
}

inline void key_permits::occupy(permit_window& window) {
  ++window.active;
  ++window.open;
  publish_room();
}

inline void key_permits::deactivate(key_request& request) {
  if (std::exchange(request.is_active, false)) --request.window->active;
  publish_room();
}

void key_permits::request_for_ready_keys() {
  if (permits_of_thread == this) return;
  const std::shared_ptr<local_keys> alive = keys_.shared_from_this();
  const key_permits* const outer = std::exchange(permits_of_thread, this);
  key_scheduler& scheduler = keys_.scheduler();
  bool has_asked_for_all = false;
  while (!has_asked_for_all && keys_.needs_permits()) has_asked_for_all = !request_for_next_key();
  permits_of_thread = outer;
  if (!has_asked_for_all && scheduler.shared().size() > 0) scheduler.offer_keys();
}

bool key_permits::request_for_next_key() {
  key_scheduler& scheduler = keys_.scheduler();
  std::unique_lock hold(lock_);
  ready_key key;
  if (of_awaited_.has_room()) key = scheduler.take_shared(ready_queue::calls);
  if (key.cell == nullptr && of_sends_.has_room()) key = scheduler.take_shared(ready_queue::sends);
  if (key.cell == nullptr) return false;
  permit_window& window = key.queue == ready_queue::calls ? of_awaited_ : of_sends_;
  occupy(window);
  hold.unlock();
  if (key_turns::claim(key)) {
    cell_lock cell_hold(key.cell->lock, std::adopt_lock);
    if (request_first(*key.cell, cell_hold, &window)) return true;
  }
  hold.lock();
  --window.active;
  --window.open;
  publish_room();
  return true;
}

// A key that needs another window is listed again, in the queue of that one.
bool key_permits::request_first(entity_cell& cell, cell_lock& hold, permit_window* reserved) {
  permit_window* const window = window_for(cell);
  const time_point now = keys_.now();
  key_effects effects;
  owned_message message;
  if (window == nullptr || window == reserved) message = keys_.turns().take(cell, now, effects);
  if (!message) keys_.turns().advance(cell, effects);
  hold.unlock();
  keys_.turns().apply(cell, effects);
  if (!message) return false;
  route(cell, std::move(message), window, now);
  return window != nullptr;
}

void key_permits::request_for_call(entity_cell& cell) {
  cell_lock hold(cell.lock);
  request_first(cell, hold, nullptr);
}

bool key_permits::take_ready_call(entity_cell& cell, const key_request* wanted, time_point latest) {
  cell_lock hold(cell.lock);
  key_message* const first = cell.mailbox.first();
  if (cell.phase != key_phase::ready || first == nullptr || !first->is_call() ||
      window_for(cell) != nullptr || call_of(*first).sent > latest ||
      (wanted != nullptr && (first != wanted || first->is_waiting)))
    return false;
  cell.phase = key_phase::running;
  request_first(cell, hold, nullptr);
  return true;
}

void key_permits::request(entity_cell& cell, owned_message message, time_point now) {
  permit_window* window = message->is_send() ? &of_sends_ : nullptr;
  {
    const std::lock_guard hold(cell.lock);
    const waiting_calls* const calls = cell.mailbox.calls();
    if (message->kind == message_kind::admitted_call || (calls != nullptr && calls->admitted > 0))
      window = &of_awaited_;
  }
  if (window != nullptr) {
    const std::lock_guard hold(lock_);
    occupy(*window);
  }
  route(cell, std::move(message), window, now);
}

void key_permits::route(entity_cell& cell, owned_message message, permit_window* reserved,
                        time_point now) {
  const std::shared_ptr<key_request> request =
      keys_.requests().record_of(cell, std::move(message), now);
  request->window = reserved;
  if (reserved == &of_awaited_ && request->kind != message_kind::admitted_call) {
    auto& waiting = request->origin.waiting;
    std::shift_right(waiting.begin(), waiting.end(), 1);
    waiting.front() = keys_.id();
  }
  if (keys_.requests().take_key(*request)) keys_.requests().route(*request);
}

void key_permits::suspend(key_request& request) {
  if (request.reached != key_request::stage::routed) return;
  std::unique_lock hold(lock_);
  if (request.window == nullptr) return;
  deactivate(request);
  hold.unlock();
  keys_.offer_ready_keys(true, false);
}

bool key_permits::give_back(key_request& request) {
  const std::lock_guard hold(lock_);
  if (request.window == nullptr) return false;
  --request.window->open;
  deactivate(request);
  request.window = nullptr;
  return true;
}

namespace {

bool may_wait_after(const error& problem, bool is_repeated) {
  const failure_verdict verdict = verdict_on(problem);
  return !verdict.is_final && problem.code != errc::stopping &&
         (is_repeated || (!problem.may_have_run && !verdict.uses_attempt));
}

// The send becomes work that the service has accepted. Returns false if it was that already.
bool pass_breaker(key_request& request, std::uint32_t service) {
  const bool was_answer = std::exchange(request.is_answer, false);
  return std::exchange(request.origin.waiting.front(), service) != service || was_answer;
}

bool belongs_elsewhere(const entity_cell& cell, const key_cluster* cluster) {
  return cluster != nullptr && !cluster->is_own(cell.name);
}

}  // namespace

[[gnu::noinline]] bool key_permits::pause(key_request& request, const error& problem) {
  using namespace std::chrono_literals;
  const bool is_repeated = may_repeat_own_message(request, problem);
  if (!request.is_send() || !may_wait_after(problem, is_repeated)) return false;
  entity_cell& cell = *request.cell;
  const time_point now = keys_.now();
  const bool is_held_by_breaker = is_caused_by(failure_cause::breaker, problem);
  const key_cluster* const cluster = keys_.setup().cluster.get();
  if (cluster != nullptr && request.is_timer) return false;  // It has pauses of its own.
  const bool is_foreign = belongs_elsewhere(cell, cluster);
  cell_lock cell_hold(cell.lock);
  if (cell.holder != &request || cell.is_ending()) return false;
  // Other keys may have opened the breaker, so the wait for it takes none of this message's time.
  if (is_held_by_breaker || is_repeated) request.deadline = now + cell.send_time();
  const duration backoff = resilience::exponential_backoff(1ms, 1s, ++request.rejections);
  time_point due = now + std::clamp<duration>(problem.retry_after, backoff, 1s);
  const bool moves = is_held_by_breaker && is_foreign && !keys_.gate().admits(cell);
  const time_point last = moves ? deadline_of_move(cell, now) : time_point::max();
  request.deadline = std::min(request.deadline, last);
  // A move has no time to wait for the breaker.
  if (last != time_point::max() && pass_breaker(request, keys_.id())) due = now;
  std::unique_lock hold(lock_);
  if (due >= request.deadline || request.window == nullptr) return false;
  // Other keys go on. Further ones stay active, so that a service which rejects everything gets few attempts.
  constexpr std::size_t max_set_aside = 1024;
  if (request.window->open - request.window->active < max_set_aside) deactivate(request);
  paused_.set(request, due);
  hold.unlock();
  cell_hold.unlock();
  keys_.ring_by(due);
  keys_.offer_ready_keys(true, false);
  return true;
}

void key_permits::end_pauses() {
  const time_point now = keys_.now();
  std::vector<key_request*> paused;
  {
    const std::lock_guard hold(lock_);
    while (key_request* const request = paused_.take_due(time_point::max()))
      paused.push_back(request);
    for (key_request* const request : paused) paused_.set(*request, now);
  }
  if (!paused.empty()) keys_.ring_by(now);
}

std::vector<key_request*> key_permits::take_paused(time_point now) {
  std::vector<key_request*> due;
  const std::lock_guard hold(lock_);
  while (key_request* const request = paused_.take_due(now)) due.push_back(request);
  return due;
}

time_point key_permits::next_due() {
  const std::lock_guard hold(lock_);
  return paused_.next_due();
}

}  // namespace troupe::detail
