#include "runtime/service/keys/local_keys.hpp"

#include <troupe/support/text.hpp>

#include "messages/failure_rules.hpp"
#include "runtime/node/scheduler.hpp"
#include "runtime/service/calls/caller_list.hpp"
#include "runtime/service/keys/key_circle.hpp"
#include "runtime/service/keys/key_client.hpp"
#include "runtime/service/keys/running_session.hpp"
#include "runtime/service/service_id.hpp"
#include "runtime/service/worker/worker_queue.hpp"

namespace troupe::detail {
namespace {

error cancelled_in_mailbox() { return {errc::cancelled, "the call was cancelled"}; }
error lost_key() { return {errc::unavailable, "the node has lost the key during the request"}; }

bool have_same_times(const key_timers& a, const key_timers& b) {
  const auto times = [](const auto& named) {
    return std::tie(named.second.due, named.second.retry);
  };
  return std::ranges::equal(a, b, {}, times, times);
}

void note_waiter(key_message& call, const std::shared_ptr<const keyed_request>& waiter) {
  call.is_awaited = true;
  call.awaiting = waiter;
  ++waiter->open_key_calls;
  if (key_turn* const turn = turn_of(*waiter)) turn->has_awaited_key = true;
}

bool may_be_alive(const std::shared_ptr<service_client>& watcher) {
  const std::shared_ptr<local_keys> keys = keys_of(*watcher);
  const std::string key(watcher->key_name());
  return !keys || keys->inspect([&](const key_ledger& ledger) {
    return ledger.cells().find(key) != nullptr;
  });
}

/// The turn that has the key, if it may wait for other keys.
std::shared_ptr<const key_turn> waiting_holder(const key_cell* cell) {
  if (cell == nullptr || cell->turn == nullptr || !cell->turn->has_awaited_key) return nullptr;
  return cell->turn->self;
}

}  // namespace

local_keys::local_keys(dependencies deps, const service_options& options)
    : deps_(std::move(deps)),
      id_(service_id(deps_.path)),
      ledger_(deps_.path, *deps_.setup, options) {}

[[gnu::hot, gnu::flatten]] std::optional<error> local_keys::post(const std::string& key,
                                                                 outgoing_request& request,
                                                                 send_mode mode) {
  // The clock would be a large part of the cost of a send that only waits.
  key_steps steps(latest_time_.load(std::memory_order_relaxed));
  if (request.sent == time_point{}) request.sent = steps.now;
  const bool sender_waits = mode == send_mode::if_room;
  key_mailbox added;
  added.emplace_back(std::move(request),
                     mode == send_mode::if_alive ? message_kind::notice : message_kind::send);
  std::unique_lock hold(lock_);
  std::optional<error> outcome = ledger_.submit(key, added, sender_waits, steps);
  end_decision(hold, steps);
  for (key_turn* turn = steps.first_turn; turn != nullptr; turn = turn->next) {
    turn->start = deps_.host->now();
    latest_time_.store(turn->start, std::memory_order_relaxed);
  }
  execute(steps);
  if (added.empty()) return outcome;
  request = std::move(added.front().request);
  if (!outcome) return outcome;
  outcome->may_have_run = false;
  if (!sender_waits || outcome->code != errc::overloaded) deps_.runners->losses()->count(*outcome);
  return outcome;
}

key_mailbox local_keys::make_call(outgoing_request& request, key_callback& done) {
  if (request.sent == time_point{}) request.sent = deps_.host->now();
  message_kind kind =
      request.origin.is_nested ? message_kind::nested_call : message_kind::outside_call;
  if (std::ranges::count(request.origin.waiting, id_) > 0) kind = message_kind::admitted_call;
  key_mailbox added;
  key_message& message = added.emplace_back(std::move(request), kind);
  message.done.swap(done);
  message.serial = ++last_call_;
  const std::stop_token& cancel = or_defaults(message.request.attributes).cancel;
  if (!cancel.stop_possible()) return added;
  message.on_cancel = std::make_unique<key_message::cancellation>(
      cancel, [weak = weak_from_this(), id = std::pair(message.request.deadline, message.serial)] {
        if (const auto keys = weak.lock()) keys->fail_call(id, cancelled_in_mailbox());
      });
  return added;
}

std::optional<error> local_keys::call(const std::string& key, outgoing_request& request,
                                      key_callback& done) {
  const key_lifetime* const session = awaiting_key::of_thread;
  const std::shared_ptr<const keyed_request> waiter = take_awaiting_request();
  key_mailbox added = make_call(request, done);
  key_message& message = added.front();
  const key_mailboxes::call_id id(message.request.deadline, message.serial);
  if (waiter) note_waiter(message, waiter);
  key_steps steps(message.request.sent);
  std::unique_lock hold(lock_);
  std::optional<error> outcome = or_defaults(message.request.attributes).cancel.stop_requested()
                                     ? cancelled_in_mailbox()
                                     : ledger_.submit(key, added, false, steps);
  const bool waits = added.empty() && steps.first_turn == nullptr;
  const auto holder = waits && waiter ? waiting_holder(ledger_.cells().find(key)) : nullptr;
  end_decision(hold, steps);
  execute(steps);
  if (waits && watchdog_) watchdog_->expect(id.first);
  if (const error circle = holder ? check_circle(waiter, *holder) : error()) {
    deps_.log.warn("keys_wait_in_circle", {{"service", name()}});
    fail_call(id, circle);
  }
  if (added.empty()) return outcome;
  request = std::move(message.request);
  done.swap(message.done);
  if (outcome) note_rejection(key, message, *outcome);
  if (!outcome) awaiting_key::of_thread = session;
  if (!outcome && waiter) --waiter->open_key_calls;
  return outcome;
}

void local_keys::fail_call(key_mailboxes::call_id id, const error& reason) {
  change([&](key_ledger& ledger, key_steps& steps) { ledger.fail_call(id, reason, steps); });
}

error local_keys::watch(const std::string& key, key_watch added, bool is_new) {
  error problem;
  key_cells::watcher_set gone;
  std::vector<key_watch> forgotten;
  const auto add = [&](key_ledger& ledger, key_steps& steps) {
    if (!gone.empty()) forgotten = ledger.cells().forget_watchers(gone);
    problem = ledger.cells().watch(key, added, is_new && !ledger.closure(), steps);
    if (problem && gone.empty()) gone = ledger.cells().watchers_to_check();
  };
  change(add);
  std::erase_if(gone, may_be_alive);
  if (!gone.empty()) change(add);
  return problem;
}

void local_keys::end_decision(std::unique_lock<spin_lock>& hold, key_steps& steps) {
  ledger_.begin_ready(steps);
  latest_time_.store(steps.now, std::memory_order_relaxed);
  if (const bool has_work = ledger_.has_work(); has_work != has_work_) {
    has_work_.store(has_work, std::memory_order_release);
    has_work ? deps_.open_in_node->add() : deps_.open_in_node->remove();
  }
  hold.unlock();
}

void local_keys::execute(key_steps& steps) {
  if (steps.rare) execute_rare(*steps.rare);
  for (key_turn* next = steps.first_turn; next != nullptr;) {
    key_turn& turn = *next;
    next = std::exchange(turn.next, nullptr);
    run(turn);
  }
}

void local_keys::execute_off_links(key_steps&& steps) {
  run_off_links([self = shared_from_this(), kept = std::make_shared<key_steps>(std::move(steps))] {
    self->execute(*kept);
  });
}

[[gnu::noinline]] void local_keys::execute_rare(key_steps::rare_steps& steps) {
  steps.old_states.clear();
  for (auto& [key, messages, reason] : steps.failures) {
    for (key_message& message : messages) {
      if (message.kind == message_kind::loan) continue;
      note_rejection(key, message, reason);
      message.is_send() ? deps_.runners->losses()->count(reason)
                        : deliver_response(std::move(message.done), reason, deps_.log);
    }
  }
  for (key_turn* const turn : steps.given_up) finish(*turn, lost_key());
  for (auto& [loan, contents] : steps.loans)
    (*static_cast<const key_borrower*>(loan.front().request.content.get()))(std::move(contents));
  for (auto& [watcher, notice] : steps.notices)  // The watcher counts a failure.
    std::ignore = watcher->post(std::move(notice), nullptr, send_mode::if_alive);
  if (!steps.wakes_alarm) return;
  const auto permit = deps_.host->enter_nested();
  if (const caf::actor actor = permit ? alarm_.get() : nullptr)
    wake(*caf::actor_cast<caf::abstract_actor*>(actor));
}

[[gnu::hot, gnu::flatten, gnu::noinline]] void local_keys::run(key_turn& turn) {
  outgoing_request& request = turn.message().request;
  if (!turn.keys) {  // It has not paused.
    turn.keys = shared_from_this();
    if (turn.message().is_send()) request.deadline = turn.start + deps_.runners->send_time();
    if (deps_.setup->saves && !turn.is_timer)
      turn.release = [this, &turn] { free_key(turn, nullptr); };
  }
  deps_.runners->send({.content = enclose<key_envelope>(turn.request, turn.self),
                       .deadline = request.deadline,
                       .id = request.id,
                       .trace = request.trace,
                       .attributes = request.attributes,
                       .sent = turn.start,
                       .is_item = request.is_item,
                       .origin = request.origin},
                      [this, &turn](any_result&& response) { finish(turn, std::move(response)); });
}

[[gnu::noinline]] void local_keys::free_key(key_turn& turn, key_state* changed) {
  change([&](key_ledger& ledger, key_steps& steps) { ledger.free_key(turn, changed, steps); });
}

void local_keys::suspend(key_turn& turn) {
  if (turn.window != nullptr) change([&](key_ledger&, key_steps&) { key_ledger::suspend(turn); });
}

void local_keys::end_handler(key_turn& turn) {
  using enum key_turn::phase;
  if (turn.reached.exchange(handled) == responded || turn.is_released) free_key(turn, &turn.state);
}

[[gnu::noinline]] bool local_keys::pause(key_turn& turn, const error& problem) {
  if (problem.may_have_run || !turn.message().is_send()) return false;
  const std::shared_ptr<local_keys> alive = turn.keys;  // Another thread may end the turn at once.
  bool is_paused = false;
  change([&](key_ledger& ledger, key_steps& steps) {
    // Other keys may have opened the breaker, so the wait for it takes none of this message's time.
    if (is_caused_by(failure_cause::breaker, problem))
      turn.message().request.deadline = steps.now + deps_.runners->send_time();
    is_paused = ledger.pause(turn, problem, steps);
  });
  return is_paused;
}

[[gnu::hot, gnu::flatten, gnu::noinline]] void local_keys::finish(key_turn& turn,
                                                                  any_result&& response) {
  using enum key_turn::phase;
  if (!response && pause(turn, response.error())) return;
  const bool is_running = turn.reached.exchange(responded) == running;
  if (deps_.setup->saves) return finish_saved(turn, std::move(response));
  key_steps steps(deps_.host->now());
  std::unique_lock hold(lock_);
  const std::shared_ptr<key_turn> ended = ledger_.end_turn(turn);
  if (!is_running) ledger_.free_key(turn, &turn.state, steps);
  end_decision(hold, steps);
  if (steps.rare) execute_rare(*std::exchange(steps.rare, {}));  // Notices go before the response.
  // The runner counts the failure of a stashed send.
  if (turn.message().is_call() || (!response && !turn.is_released))
    respond(turn, std::move(response));
  execute(steps);
}

namespace {

/// Sets `outcome` unless it returns an error.
error read_saved_response(const any_result& response, const key_turn& turn, key_cluster* cluster,
                          keyed_response& outcome) {
  if (!response) return response.error();
  const auto* const keyed = envelope_of<keyed_response>(*response);
  error problem = check_keyed_response(keyed, turn.request.get());
  if (problem || keyed == nullptr) return problem;
  if (keyed->state.bytes)
    problem =
        cluster != nullptr ? cluster->check(keyed->state) : check_no_outbox(keyed->state.sends);
  if (!problem) outcome = *keyed;
  return problem;
}

}  // namespace

[[gnu::noinline]] void local_keys::finish_saved(key_turn& turn, any_result&& response) {
  key_cluster* const cluster = deps_.setup->cluster.get();
  keyed_response outcome;
  error problem = read_saved_response(response, turn, cluster, outcome);
  key_state& state = outcome.state;
  const bool has_new_times = state.bytes && !have_same_times(state.timers, turn.state.timers);
  key_steps steps(deps_.host->now());
  std::unique_lock hold(lock_);
  const std::shared_ptr<key_turn> ended = ledger_.end_turn(turn);
  const bool comes_again = problem && turn.is_timer && turn.cell != nullptr &&
                           ledger_.cells().retry_timer(*turn.cell, problem, steps);
  if (state.bytes && turn.cell == nullptr && !turn.is_released) problem = lost_key();
  ledger_.free_key(turn, state.bytes ? &state : nullptr, steps);
  end_decision(hold, steps);
  if (has_new_times && cluster != nullptr) cluster->report(turn.key, {});
  if (steps.rare) execute_rare(*std::exchange(steps.rare, {}));
  if (!comes_again) respond(turn, problem ? any_result(std::move(problem)) : outcome.response);
  execute(steps);
}

[[gnu::noinline]] void local_keys::respond(key_turn& turn, any_result&& response) const {
  key_message& message = turn.message();
  note_outcome(turn.key, message, response ? error() : response.error());
  if (!response && message.is_send()) return deps_.runners->losses()->count(response.error());
  invoke_callback(message.done, std::move(response), deps_.log);
  message.done = nullptr;
}

void local_keys::note_outcome(const std::string& key, const key_message& message,
                              const error& problem) const {
  if (const auto waiter = message.awaiting.lock()) waiter->end_key_call(problem);
  if (problem && deps_.setup->cluster) deps_.setup->cluster->report(key, problem);
}

void local_keys::note_rejection(const std::string& key, const key_message& message,
                                const error& reason) const {
  note_outcome(key, message, reason);
  if (verdict_on(reason).counts_against != blame::nobody)
    deps_.runners->count_rejection(message.request.origin);
}

time_point local_keys::tick() {
  time_point due;
  change([&](key_ledger& ledger, key_steps& steps) { due = ledger.tick(steps); });
  return due;
}

time_point local_keys::end_calls(time_point latest_deadline, const error& reason) {
  time_point next_deadline;
  change([&](key_ledger& ledger, key_steps& steps) {
    next_deadline = ledger.fail_calls(latest_deadline, reason, steps);
  });
  return next_deadline;
}

void local_keys::close() {
  alarm_.set(nullptr);
  if (inspect([](const key_ledger& ledger) { return ledger.closure(); })) return;
  error reason{errc::unavailable, concat({"the service '", deps_.path, "' does not run"})};
  if (const auto permit = deps_.host->enter(); !permit) reason = permit.error();
  std::vector<key_watch> unwanted;
  key_steps steps{time_point()};  // The clock may be gone.
  std::unique_lock hold(lock_);
  const std::size_t alive = ledger_.cells().alive();
  ledger_.close(reason, steps);
  end_decision(hold, steps);
  if (alive > 0 && deps_.setup->cluster)
    deps_.log.warn("keys_dropped", {{"service", name()}, {"keys", std::to_string(alive)}});
  if (reason.code == errc::stopping)
    unwanted.swap(steps.more().notices);  // Their watchers end too.
  execute(steps);
}

}  // namespace troupe::detail
