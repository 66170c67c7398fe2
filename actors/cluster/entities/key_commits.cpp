#include "actors/cluster/entities/key_commits.hpp"

#include <algorithm>
#include <utility>

#include "actors/cluster/entities/key_lease.hpp"
#include "actors/cluster/entities/send_limits.hpp"
#include "actors/cluster/entities/stored_keys.hpp"
#include "actors/cluster/entities/timer_encoding.hpp"
#include "actors/cluster/entities/timer_rules.hpp"
#include "actors/cluster/membership/store_watch.hpp"

namespace troupe::cluster {
namespace {

using need = key_commit::need;

constexpr const char* claimed_elsewhere = "another node has claimed the key during the request";
constexpr const char* lost_during_request = "the node has lost the key during the request";

wire::Reply unconfirmed_by_store(const error& reason) {
  wire::Reply reply = failure(as_error_of_store(reason));
  reply.set_commit_unknown(true);
  return reply;
}

// A retry of the runtime may read again, but the other identities must be recorded.
bool has_only_read(const key_record& before, const key_state& after,
                   const wire::Identity& identity) {
  const auto is_same_timer = [](const auto& a, const auto& b) {
    return a.first == b.first && a.second.due == b.second.due &&
           a.second.request == b.second.request && a.second.period == b.second.period;
  };
  return after.was_only_read && after.is_unchanged && before.bytes && after.sends.empty() &&
         identity.outbox().empty() && identity.idempotency_key().empty() &&
         std::ranges::equal(after.timers, before.timers, is_same_timer);
}

// A lost batch comes again as a whole. The next write carries the record, so a send that has changed nothing does not run again
// behind a later one.
void record_unwritten_send(key_claim& claim, const stored_request& request,
                           const wire::Reply& reply, const cluster_context& context) {
  const wire::Identity& identity = request.identity.sent;
  if (request.arrived.call.one_way() && identity.sequence() != 0 && identity.outbox().empty() &&
      identity.idempotency_key().empty())
    claim.requests.record(request.identity, reply, context.wall_clock_ms(), false,
                          claim.changes.rows);
}

// A key that stays as it began needs no state, unless it has timers or watches.
void take_state(key_claim& claim, key_record& record, key_state& state, bool is_read) {
  record.worker.swap(state.worker);
  if (is_read) return;
  if (state.is_erased) {
    record.bytes.reset();
    claim.changes.erases = true;
    claim.watches.clear();
  } else if (!state.is_unchanged ||
             (!record.bytes && !(state.timers.empty() && claim.watches.empty()))) {
    record.bytes.swap(state.bytes);
    claim.changes.has_new_state = true;
  }
  record.timers.swap(state.timers);
  record.version = ++claim.version;
}

void take_sends(key_claim& claim, key_state& state, std::uint32_t depth, const stored_keys& keys) {
  for (detail::key_send& each : state.sends) {
    if (each.is_cancellation) {
      claim.outbox.cancel({each.service, each.key});
    } else {
      claim.add_send(send_to_wire(std::move(each)), depth, keys.outbox_window(),
                     keys.parts().context);
    }
  }
}

bool has_caller(const stored_request& request, const error& problem, time_point now) {
  return request.kind == turn_kind::call && !request.arrived.cancel.stop_requested() &&
         (problem.code != errc::deadline_exceeded || now < request.arrived.deadline);
}

void review_after_failure(stored_keys& keys, const std::string& key, bool has_work,
                          bool has_watches) {
  if (has_work) keys.work().review_later(key);
  if (has_watches) keys.doubt_watches();
}

const char* reason_of_fence(std::uint64_t generation, const cluster_context& context) {
  return generation == context.store_generation ? claimed_elsewhere : new_generation_text;
}

void answer_all(stored_key& key, key_commit& ended) {
  for (auto& [request, reply] : ended.replies) stored_keys::answer(key, request, std::move(reply));
}

}  // namespace

error as_error_of_store(error reason) {
  if (reason.code == errc::deadline_exceeded)
    reason = {errc::unavailable, "the store did not respond in time"};
  if (verdict_on(reason).is_final)
    reason.code = errc::unavailable;  // It is no word on the request.
  reason.may_have_run = true;
  return caused_by(failure_cause::store, std::move(reason));
}

duration key_commits::usual_time() const {
  const bool is_recent = keys_.parts().context.now - last_commit_ < std::chrono::seconds(1);
  return is_recent ? commit_time_.mean() : duration{0};
}

wire::Reply key_commits::uncommitted(const std::string& reason) const {
  const auto* offer = keys_.parts().directory.own_offer(keys_.service());
  wire::Reply reply = failure(caused_by(failure_cause::store, {errc::unavailable, reason}));
  reply.set_misrouted(offer != nullptr && offer->repeatable());
  return reply;
}

void key_commits::end_turn(const key_ptr& key, const request_ptr& request, wire::Reply&& reply,
                           key_turn&& turn) {
  if (turn.goes_on) return stored_keys::close(*key, *request);
  if (request->identity.is_refused_send(error_in(reply))) reply.set_not_run(false);
  if (!turn.holds_key || !key->is_serving()) {
    record_watches(*key, *request, reply, {});
    return end_without_key(key, request, std::move(reply), turn.was_released);
  }
  key->is_held = true;
  key->holder = request;
  if (auto refusal =
          turn.changed.bytes ? check_change(*key, turn.changed, *request) : std::nullopt) {
    reply = *std::move(refusal);
    if (const errc code = error_in(reply).code; is_retryable(code) && !request->is_background)
      keys_.limits().count_refusal(code);
    turn.changed = {};
  }
  record_watches(*key, *request, reply, turn);
  accept(key, request, std::move(reply), std::move(turn.changed));
  if (keys_.limits().pipelined_commits && key->holder == request) key->holder.reset();
}

// The write of the turn takes the changes. If it has none, an upkeep does.
void key_commits::record_watches(stored_key& key, const stored_request& request,
                                 const wire::Reply& reply, const key_turn& turn) {
  const std::string& notice_row = request.identity.sent.watch();
  if ((notice_row.empty() && turn.watches.empty()) || !key.is_serving()) return;
  if (ends_watch(error_in(reply))) key.claim->watches.remove(notice_row);
  for (const std::shared_ptr<wire::Watch>& change : turn.watches) {
    const wire::Call& watcher = change->watcher();
    if (!turn.changed.bytes || watcher.service() != keys_.service() || watcher.key() != key.name)
      continue;
    change->set_recorded(true);
    key.claim->watches.apply(*change);
  }
  if (key.claim->note_watches()) keys_.work().review(key);
}

// A request that has released its key may answer from an old state, but not from one that was never committed.
void key_commits::end_without_key(const key_ptr& key, const request_ptr& request,
                                  wire::Reply&& reply, bool was_released) {
  const bool is_lost = !key->is_serving() || !key->memory->use([](const key_record&) {});
  if (is_lost) keys_.drop(key);
  if (reply.not_run() || request->kind == turn_kind::timer)
    return stored_keys::answer(*key, request, std::move(reply));
  if (was_released && !is_lost)
    record_unwritten_send(*key->claim, *request, reply, keys_.parts().context);
  if (was_released &&
      (!keys_.limits().pipelined_commits || key->claim->version == key->claim->committed_version))
    return stored_keys::answer(*key, request, std::move(reply));
  if (is_lost) return stored_keys::answer(*key, request, uncommitted(lost_during_request));
  if (was_released) return add(*key, need::fence, request, std::move(reply));
  await_write(*key, request, std::move(reply), false);
}

std::optional<wire::Reply> key_commits::check_change(stored_key& key, const key_state& state,
                                                     const stored_request& request) const {
  const cluster_section& settings = keys_.parts().context.settings;
  if (auto problem = check_state_size(state, 0, settings)) return failure(problem);
  // A handover that comes again would undo it.
  if (state.is_erased && !keys_.others_have_settled())
    return failure({errc::unavailable, "no key can be erased while the keys move into the store"});
  const send_limits rules{.limits = keys_.limits(),
                          .settings = settings,
                          .is_accepted = request.is_accepted,
                          .depth = request.identity.sent.outbox_depth()};
  key_claim& claim = *key.claim;
  const error problem = rules.check(claim.outbox, state);
  const bool is_full = request.is_accepted && is_caused_by(failure_cause::limit, problem);
  if (request.is_accepted && !state.sends.empty())
    claim.full_size = is_full ? claim.outbox.size() : UINT64_MAX;
  if (!problem) return std::nullopt;
  wire::Reply reply = failure(problem);
  const auto lacks_room = [](const auto& named) { return named.second.lacks_room; };
  reply.set_backlog_full(is_full && std::ranges::any_of(claim.outbox.receivers(), lacks_room));
  return reply;
}

// The timers are those from before the turn, so it is the first that has rung.
std::string_view key_commits::fail_timer(key_claim& claim, detail::key_timers& timers,
                                         const error& problem) const {
  const cluster_context& context = keys_.parts().context;
  const auto first = std::ranges::min_element(
      timers, {}, [](const auto& named) { return next_run_of(named.second); });
  detail::key_timer& timer = first->second;
  const timer_fate fate = note_failure(timer, problem, context.now, keys_.limits().give_up_after);
  const std::string_view event_name = log_event_for(timer, fate);
  if (fate != timer_fate::comes_again || timer.attempts == lasting_failures)
    claim.outbox.mark_as_changed();
  if (fate == timer_fate::dead_letter) {
    claim.outbox.add_dead_letter(encode_parked(timer_to_wire(first->first, timer, context)),
                                 context.wall_clock_ms());
  }
  if (fate != timer_fate::comes_again) timers.erase(first);
  return problem.code == errc::stopping ? std::string_view() : event_name;
}

void key_commits::accept(const key_ptr& key, const request_ptr& request, wire::Reply&& reply,
                         key_state state) {
  const cluster_context& context = keys_.parts().context;
  key_claim& claim = *key->claim;
  const error problem = error_in(reply);
  const bool has_state = state.bytes.has_value();
  bool is_read = false;
  std::string_view event_name;
  const auto change = [&](key_record& record) {
    if (problem && request->kind == turn_kind::timer)
      event_name = fail_timer(claim, record.timers, problem);
    is_read = has_state && !claim.watches.has_changes() &&
              has_only_read(record, state, request->identity.sent);
    if (has_state) take_state(claim, record, state, is_read);
    claim.apply_clock(record, context);
    claim.note_record(record);
  };
  if (!key->memory->use(std::cref(change))) {
    keys_.drop(key);
    return end_without_key(key, request, std::move(reply), false);
  }
  if (!event_name.empty())
    context.log.warn(event_name, {{"service", keys_.service()}, {"reason", problem.text}});
  if (state.output) key->next.outputs.push_back(std::move(state.output));
  request->has_only_read = is_read;
  if (is_read) return add(*key, need::fence, request, std::move(reply));
  const bool must_write =
      has_caller(*request, problem, context.now) ? !reply.not_run() : claim.outbox.has_changes();
  if (!has_state && !must_write) return stored_keys::answer(*key, request, std::move(reply));
  take_sends(claim, state, request->identity.sent.outbox_depth(), keys_);
  await_write(*key, request, std::move(reply), state.is_erased);
  if (!problem && keys_.limits().pipelined_commits && request->arrived.on_accepted)
    request->arrived.on_accepted();
}

void key_commits::await_write(stored_key& key, const request_ptr& request, wire::Reply&& reply,
                              bool erases) const {
  key.claim->requests.record(request->identity, reply, keys_.parts().context.wall_clock_ms(),
                             erases, key.claim->changes.rows);
  const time_point now = keys_.parts().context.now;
  key.has_quick_turns = now - std::exchange(key.last_turn, now) < max_gap_of_turns;
  key.next.first_turn = std::min(key.next.first_turn, now);
  add(key, need::write, request, std::move(reply));
}

void key_commits::add(stored_key& key, need work, const request_ptr& request, wire::Reply&& reply) {
  key.next.work = std::max(key.next.work, work);
  key.next.replies.emplace_back(request, std::move(reply));
}

void key_commits::keep_up(const key_ptr& key, const request_ptr& request) {
  key_claim& claim = *key->claim;
  claim.watches.remove(request->identity.sent.watch());
  if (claim.note_watches() || claim.outbox.has_changes() ||
      claim.outbox.is_held_up(keys_.outbox_window()) ||
      keys_.parts().context.now >= claim.trusted_until)
    return add(*key, need::write, request, {});
  stored_keys::answer(*key, request, {});
}

void key_commits::confirm_generation(const key_ptr& key, const request_ptr& request,
                                     wire::Reply&& reply) {
  auto receive = [key, request,
                  reply = std::move(reply)](const result<store_response>& response) mutable {
    if (!response) {
      const error& problem = response.error();
      reply =
          problem.code == errc::fenced ? misrouted(problem.text) : unconfirmed_by_store(problem);
    }
    stored_keys::answer(*key, request, std::move(reply));
  };
  keys_.parts().context.store.execute(generation_check(),
                                      keys_.then_advance(key, std::move(receive)));
}

void key_commits::begin(const key_ptr& key) {
  if (key->running != need::nothing || !key->has_commit()) return;
  if (const error problem = keys_.parts().members.check_writing())
    return keys_.drop(key, problem.text);
  if (key->read) return read_rows(key, *std::exchange(key->read, std::nullopt));
  if (key->next.work == need::fence) return check_fence(key);
  if (gathers(key)) return;
  if (std::exchange(key->next.has_refilled, true) || !begin_refill(key)) write(key);
}

// On a quick disk, a commit would otherwise end after a few turns.
bool key_commits::gathers(const key_ptr& key) {
  const key_commit& next = key->next;
  if (!keys_.limits().pipelined_commits || !key->has_quick_turns ||
      next.first_turn == time_point::max() || key->open <= next.replies.size() ||
      next.replies.size() >= max_gathered_turns)
    return false;
  cluster_context& context = keys_.parts().context;
  const time_point due =
      std::min(key->last_turn + max_gap_of_turns, next.first_turn + max_gather_time);
  if (context.now >= due) return false;
  if (!std::exchange(key->awaits_wake, true)) gathering_.push_back(key);
  context.wake_keys_by(due);
  return true;
}

void key_commits::wake() {
  for (const key_ptr& key : std::exchange(gathering_, {})) {
    key->awaits_wake = false;
    keys_.advance(key);
  }
}

void key_commits::abandon(stored_key& key, const std::string& reason) {
  if (const auto wanted = std::exchange(key.read, std::nullopt))
    wanted->done(error{errc::unavailable, reason});
  for (const auto& [request, reply] : std::exchange(key.next, {}).replies)
    stored_keys::answer(key, request, uncommitted(reason));
}

// If another owner changes the rows after this read, the commit is fenced.
void key_commits::read_rows(const key_ptr& key, stored_key::row_read wanted) {
  auto receive = [key, done = std::move(wanted.done)](const result<store_response>& response) {
    key->running = need::nothing;
    if (!key->is_serving()) return done(error{errc::unavailable, lost_during_request});
    response ? done(response->rows) : done(response.error());
  };
  key->running = need::fence;
  keys_.parts().context.store.execute({.kind = store_request::action::read_rows,
                                       .lease = lease_of(keys_.service(), key->name),
                                       .names = std::move(wanted.names)},
                                      keys_.then_advance(key, std::move(receive)));
}

bool key_commits::begin_refill(const key_ptr& key) {
  const std::vector<std::string> names = key->claim->outbox.rows_to_read(keys_.outbox_window());
  if (names.empty()) return false;
  read_rows(key, {names, [this, key, names](const result<key_rows>& rows) {
                    const error problem =
                        rows ? key->claim->outbox.refill(names, *rows, keys_.outbox_window())
                             : rows.error();
                    if (problem) keys_.drop(key, as_error_of_store(problem).text);
                  }});
  return true;
}

void key_commits::fail(const key_ptr& key, key_commit& failed, const error& problem,
                       const char* fence_text) {
  const bool is_fenced = problem.code == errc::fenced;
  const wire::Reply reply = is_fenced ? uncommitted(fence_text) : unconfirmed_by_store(problem);
  if (is_fenced || failed.work != need::write) failed.outputs.clear();  // Nothing has changed.
  if (is_fenced || failed.work == need::write) keys_.drop(key, reply.error_text());
  if (is_fenced) keys_.work().review_later(key->name);
  for (auto& waiting : failed.replies) waiting.second = reply;
  answer_all(*key, failed);
}

// A read whose claim was not confirmed loses its effects, and so must run again.
void key_commits::confirm(const key_ptr& key, const std::shared_ptr<key_commit>& ended) {
  for (const auto& [request, reply] : ended->replies) {
    if (request->has_only_read)
      record_unwritten_send(*key->claim, *request, reply, keys_.parts().context);
  }
  if (!keys_.limits().pipelined_commits && ended->outputs.empty()) return answer_all(*key, *ended);
  key->memory->confirm(key->claim->committed_version, ended->outputs,
                       keys_.then_advance(key, [key, ended] { answer_all(*key, *ended); }));
}

// While no other node has claimed the key, the state that was read is the latest.
void key_commits::check_fence(const key_ptr& key) {
  auto receive = [this, key, checked = std::exchange(key->next, {})](
                     const result<store_response>& response) mutable {
    key->running = need::nothing;
    if (!response) return fail(key, checked, response.error(), new_generation_text);
    if (response->fencing == key->claim->fencing)
      return confirm(key, std::make_shared<key_commit>(std::move(checked)));
    fail(key, checked, {errc::fenced, {}}, claimed_elsewhere);
  };
  key->running = need::fence;
  keys_.parts().context.store.execute(
      {.kind = store_request::action::read_fencing, .lease = lease_of(keys_.service(), key->name)},
      keys_.then_advance(key, std::move(receive)));
}

// What a failure leaves is swept the next time.
void key_commits::sweep_archive(const std::string& name) {
  const cluster_context& context = keys_.parts().context;
  const auto swept = [this, &context, name](const result<store_response>& response) {
    if (!response) return context.log.warn("key_sweep_failed", {{"reason", response.error().text}});
    if (response->has_more) sweep_archive(name);
  };
  context.store.execute({.kind = store_request::action::sweep_keys,
                         .lease = lease_of(keys_.service(), name),
                         .time_ms = context.wall_clock_ms()},
                        swept);
}

void key_commits::write(const key_ptr& key) {
  const cluster_context& context = keys_.parts().context;
  key_claim& claim = *key->claim;
  key_record saved;
  const auto copy = [&](const key_record& record) {
    if (claim.changes.has_new_state) saved.bytes = record.bytes;
    saved.timers = record.timers;
  };
  if (!key->memory->use(std::cref(copy))) return keys_.drop(key, lost_during_request);
  const bool had_work = claim.has_work_row;
  const bool has_watches = claim.watches.has_changes();
  store_request request = claim.take_write(keys_.service(), std::move(saved), context);
  request.lease = lease_of(keys_.service(), key->name);
  keys_.count_kept_bytes(*key);
  auto written = [this, key, &context, start = context.now, version = claim.version, has_watches,
                  has_work = had_work || claim.has_work_row, generation = context.store_generation,
                  ended = std::make_shared<key_commit>(std::exchange(key->next, {}))](
                     const result<store_response>& response) {
    key->running = need::nothing;
    if (!response) {
      fail(key, *ended, response.error(), reason_of_fence(generation, context));
      return review_after_failure(keys_, key->name, has_work, has_watches);
    }
    // All writes that have waited for the same stall are one sample.
    if (start >= last_commit_) commit_time_.record((last_commit_ = context.now) - start);
    key->claim->committed_version = version;
    key->claim->outbox.confirm();
    if (key->claim->requests.confirm()) sweep_archive(key->name);
    key->claim->trusted_until = start + claim_trust_time;
    keys_.work().review(*key);
    confirm(key, ended);
  };
  key->running = need::write;
  context.store.execute(std::move(request), keys_.then_advance(key, std::move(written)));
}

}  // namespace troupe::cluster
