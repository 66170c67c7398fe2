#include "actors/cluster/keys/stored_keys.hpp"

#include "actors/cluster/keys/timer_rules.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <utility>

#include "actors/cluster/keys/key_lease.hpp"
#include "actors/cluster/store_watch.hpp"

namespace troupe::cluster {
namespace {

// A former owner must not repeat a send after the rows by which its receiver knows it have expired.
constexpr duration claim_trust_time = vacant_key_retention / 6;

// Callers must be able to tell a slow store from a slow handler.
error as_error_of_store(error reason) {
  if (reason.code == errc::deadline_exceeded)
    reason = {errc::unavailable, "the store did not respond in time"};
  if (verdict_on(reason).is_final)
    reason.code = errc::unavailable;  // It is no word on the request.
  reason.may_have_run = true;
  return caused_by(failure_cause::store, std::move(reason));
}

wire::Reply unconfirmed_by_store(const error& reason) {
  wire::Reply reply = failure(as_error_of_store(reason));
  reply.set_commit_unknown(true);
  return reply;
}

const char* reason_for_fence(std::uint64_t generation, const cluster_context& context) {
  return generation == context.store_generation
             ? "another node has claimed the key during the request"
             : new_generation_text;
}

store_request write_without_state() {
  return {.kind = store_request::action::write_key, .keeps_state = true};
}

bool stems_from_pending_work(const waiting_request& request) {
  using source = detail::call_origin::kind;
  const source origin = origin_in(request.call).source;
  return request.kind != turn_kind::call || origin == source::timer || origin == source::outbox;
}

bool has_unsaved_work(const key_entry& key) { return key.claim && key.claim->outbox.has_changes(); }

// A retry of the runtime may read again, but the other identities must be recorded.
bool needs_no_commit(const key_entry& key, const key_state& after, const wire::Identity& identity) {
  const auto is_same_timer = [](const auto& a, const auto& b) {
    return a.first == b.first && a.second.due == b.second.due &&
           a.second.request == b.second.request && a.second.period == b.second.period;
  };
  return after.was_only_read && after.is_unchanged && key.state.bytes && after.sends.empty() &&
         identity.outbox().empty() && identity.idempotency_key().empty() &&
         std::ranges::equal(after.timers, key.state.timers, is_same_timer);
}

void save_work_of(key_entry& key, const std::string& service, const cluster_context& context,
                  store_request& write) {
  key_claim& claimed = *key.claim;
  std::string row =
      claimed.outbox.save(service, claimed.inherited.to_wire(key.state.timers, context), write);
  if (row.empty() && !key.state.bytes)
    claimed.requests.mark_as_vacant(write.rows, context.wall_clock_ms());
  if (std::exchange(claimed.has_work_row, !row.empty()) || !row.empty())
    write.timers = std::move(row);
}

// One row stays, because only a written row is fenced. The rows of a key without a state may be changed by a sweep.
void leave_out_unchanged_rows(key_entry& key, store_request& write) {
  key_claim& claimed = *key.claim;
  const bool has_new_work = !write.timers || claimed.work_row.replace(*write.timers);
  const bool has_new_senders =
      claimed.senders_row.replace(write.rows.at(kept_requests::senders_row));
  if (!key.state.bytes) return;
  if (!has_new_work) write.timers.reset();
  if (!has_new_senders && (!write.keeps_state || write.timers || write.rows.size() > 1))
    write.rows.erase(kept_requests::senders_row);
}

}  // namespace

key_outbox::window_size stored_keys::outbox_window() const {
  // `send_limits` keeps a key below these bytes, so no backlog begins.
  if (has_older_member_)
    return {SIZE_MAX, 4 * std::size_t{parts().context.settings.message_limit_bytes}};
  constexpr std::uint32_t min_sends = 64;
  return {std::max(limits().max_outbox, min_sends),
          parts().context.settings.message_limit_bytes / 2};
}

void stored_keys::apply_placement(bool has_older_member) {
  if (!std::exchange(has_older_member_, has_older_member) && has_older_member) {
    for (const entry_ptr& key : entries().by_use) work().review(*key);  // Their backlogs return.
  }
  const auto* placement = parts().directory.find(service());
  const std::uint64_t hash = placement == nullptr ? 0 : placement->hash;
  if (std::exchange(placement_hash_, hash) == hash) return;
  search_.hurry();
  if (parts().context.clock.knows_outdated_scale()) search_.find_outdated_timers();
  for (const entry_ptr& key : entries().copy()) {
    if (!owns(key->name)) advance(key);
  }
}

void stored_keys::forget_all() {
  drop_all();
  search_.hurry();
}

void stored_keys::apply_clock() {
  for (const entry_ptr& key : entries().by_use) {
    if (!key->state.timers.empty()) work().add(key->name, {.lease = {}, .needs_upkeep = true});
  }
  search_.find_outdated_timers();
}

void stored_keys::tick() {
  constexpr std::size_t max_kept_bytes = 256U << 20U;
  const auto is_idle = [this](const key_entry& key) {
    return limits().idle_time > duration{0} && !key.is_delivering() &&
           parts().context.now - key.used >= limits().idle_time;
  };
  const auto& by_use = entries().by_use;
  while (!by_use.empty() && !by_use.front()->is_busy &&
         (kept_bytes_ > max_kept_bytes || is_idle(*by_use.front())))
    drop(by_use.front());
  troubles().forget_old_failures();
  search_.tick();
  work().tick();
}

error stored_keys::check_serving(const key_entry& key) {
  if (!owns(key.name)) return moving_key();
  if (auto problem = parts().members.check_writing()) return problem;
  const bool gets_state =
      !key.claim || (!key.waiting.empty() && key.waiting.front().call.handovers_size() > 0);
  return gets_state || key.state.bytes || others_have_settled() ? error{} : moving_key();
}

void stored_keys::drop_unless_needed(const entry_ptr& key) {
  const bool has_content = key->state.bytes || key->state.worker || !key->state.timers.empty() ||
                           (key->claim && !key->claim->outbox.is_idle());
  if (!has_content || check_serving(*key)) drop(key);
}

void stored_keys::on_drop(key_entry& key) { end_claim(key); }

void stored_keys::count_kept_bytes(key_claim& claimed) {
  kept_bytes_ -= std::exchange(claimed.counted_bytes,
                               claimed.requests.bytes() + claimed.outbox.window_bytes());
  kept_bytes_ += claimed.counted_bytes;
}

void stored_keys::end_claim(key_entry& key) {
  if (key.claim) kept_bytes_ -= key.claim->counted_bytes;
  key.claim.reset();
  key.state = {};
}

error stored_keys::load(key_entry& key, store_response stored, time_point start) {
  const cluster_context& context = parts().context;
  const auto pending = decode_work(stored.rows["timers"]);
  if (!pending) return pending.error();
  auto requests = kept_requests::read(stored.rows);
  if (!requests) return requests.error();
  if (stored.fencing > 1) requests->allow_for_expiry(context.wall_clock_ms());
  key.state = {.bytes = std::move(stored.value), .timers = timers_from_wire(*pending, context)};
  key.claim = std::make_unique<key_claim>(key_claim{
      .fencing = stored.fencing,
      .requests = *std::move(requests),
      .outbox =
          key_outbox(*pending, stored.fencing, context.wall_clock_ms(), context.store_generation),
      .inherited = inherited_timers(*pending, context),
      .trusted_until = start + claim_trust_time,
      .has_work_row = pending->version() != 0});
  count_kept_bytes(*key.claim);
  work().review(key);
  return {};
}

void stored_keys::claim(const entry_ptr& key) {
  end_claim(*key);
  key->is_busy = true;
  const auto claimed = [this, key, start = parts().context.now](result<store_response> response) {
    if (key->is_dropped) return;
    if (const error problem =
            response ? load(*key, *std::move(response), start) : response.error()) {
      while (!key->waiting.empty())
        reject(*key, key->waiting.take(key->waiting.begin()), as_error_of_store(problem));
    }
    key->is_busy = false;
    advance(key);
  };
  parts().context.store.execute(
      {.kind = store_request::action::claim_key, .lease = lease_of(service(), key->name)},
      then_deliver(claimed));
}

bool stored_keys::ends_without_handler(const entry_ptr& key, const waiting_request& request,
                                       const request_identity& identity) {
  const cluster_context& context = parts().context;
  const std::uint64_t of_sender = identity.sent.store_generation();
  if (of_sender != 0 && of_sender != context.store_generation) {
    // Either node may be the one that has not noticed. The sender tries again.
    key->is_busy = true;
    confirm_generation(key, rejected(as_error_of_store({errc::unavailable, new_generation_text})),
                       {request.done});
    return true;
  }
  std::optional<wire::Reply> kept = key->claim->requests.find(identity);
  if (!kept) return false;
  if (kept->not_run() || context.store_generation == 0) {
    request.done(*std::move(kept));
  } else {
    key->is_busy = true;
    confirm_generation(key, *std::move(kept), {request.done});
  }
  return true;
}

void stored_keys::begin_turn(const entry_ptr& key) {
  const time_point now = parts().context.now;
  // The lease of a vacant key may have expired.
  if (!key->claim ||
      (!key->state.bytes && key->claim->outbox.is_idle() && now >= key->claim->trusted_until))
    return claim(key);
  if (inherited_timers& inherited = key->claim->inherited;
      inherited.needs_update(parts().context.clock) &&
      inherited.update(key->state.timers, parts().context))
    key->claim->outbox.mark_as_changed();
  waiting_request request = key->waiting.take(key->waiting.begin());
  request_identity identity(request.call);
  if (ends_without_handler(key, request, identity)) return;
  const duration commit_time =
      now - last_commit_ < std::chrono::seconds(1) ? commit_time_.get() : duration{0};
  const duration remaining = request.deadline - now;
  if (key_queue::may_shed(request) && remaining < commit_time) {
    return reject(
        *key, request,
        caused_by(failure_cause::limit,
                  {errc::overloaded, "the store could not confirm the request by its deadline",
                   commit_time}));
  }
  request.deadline -= std::min(2 * commit_time, std::max(commit_time / 2, remaining / 4));
  const bool is_accepted = stems_from_pending_work(request);
  turn current{.done = std::move(request.done),
               .identity = std::move(identity),
               .is_awaited = request.kind == turn_kind::call,
               .is_accepted = is_accepted};
  key->is_busy = true;
  if (request.kind == turn_kind::upkeep) return keep_up(key, current);
  if (request.call.handovers_size() > 0)
    return store_handover(key, request.call.handovers(0), current);
  if (request.call.has_order()) return execute_order(key, request.call.order(), current);
  const wire::Identity& sent = current.identity.sent;
  if (sent.outbox().empty() || key->claim->requests.is_surely_new_send(sent))
    return execute(key, std::move(request), std::move(current));
  execute_unless_delivered(key, std::move(request), current);
}

error stored_keys::check_writing(const key_entry& key) const {
  if (key.is_dropped) return {errc::unavailable, "the node has lost the key during the request"};
  return parts().members.check_writing();
}

// If another owner changes the rows after this read, the commit is fenced.
void stored_keys::read_rows(const entry_ptr& key, std::vector<std::string> names,
                            const turn& current, std::function<void(const key_rows&)> proceed) {
  auto receive = [this, key, current,
                  proceed = std::move(proceed)](const result<store_response>& response) {
    if (const error problem = check_writing(*key))
      return end_turn(key, current, misrouted(problem.text));
    if (!response) return end_turn(key, current, rejected(as_error_of_store(response.error())));
    proceed(response->rows);
  };
  parts().context.store.execute({.kind = store_request::action::read_rows,
                                 .lease = lease_of(service(), key->name),
                                 .names = std::move(names)},
                                then_deliver(std::move(receive)));
}

void stored_keys::execute_unless_delivered(const entry_ptr& key, waiting_request request,
                                           const turn& current) {
  auto proceed = [this, key, current, request = std::move(request)](const key_rows& rows) mutable {
    auto reply =
        kept_requests::find_send(current.identity.sent, rows.empty() ? "" : rows.begin()->second);
    if (!reply) return execute(key, std::move(request), current);
    // The retention of a vacant key begins again, because further attempts may be under way.
    if (!key->state.bytes)
      return write(key, write_without_state(), *std::move(reply), {current.done});
    end_turn(key, current, *std::move(reply));
  };
  read_rows(key, {kept_requests::outbox_row(current.identity.sent)}, current, std::move(proceed));
}

void stored_keys::keep_up(const entry_ptr& key, const turn& current) {
  key_outbox& outbox = key->claim->outbox;
  if (outbox.is_held_up(outbox_window()) || parts().context.now >= key->claim->trusted_until)
    outbox.mark_as_changed();
  const std::vector<std::string> names = outbox.rows_to_read(outbox_window());
  if (names.empty()) return commit(key, {}, {}, current);
  read_rows(key, names, current, [this, key, names, current](const key_rows& rows) {
    const error problem = key->claim->outbox.refill(names, rows, outbox_window());
    if (!problem) return write(key, write_without_state(), {}, current);
    end_claim(*key);
    end_turn(key, current, rejected(as_error_of_store(problem)));
  });
}

void stored_keys::execute_order(const entry_ptr& key, const wire::Order& order,
                                const turn& current) {
  if (order.kind() == wire::Order::RESET_KEY) {
    if (auto refusal = check_change(*key, {.bytes = std::string(), .is_erased = true}, current))
      return end_turn(key, current, *std::move(refusal));
    troubles().forget(key->name);
    key->claim->outbox.clear();
    key->state = {};
    return write(key, {.kind = store_request::action::erase_key, .erases_letters = true}, {},
                 current);
  }
  if (has_older_member_ && order.kind() == wire::Order::RETRY_WORK &&
      key->claim->outbox.window_bytes() >= parts().context.settings.message_limit_bytes) {
    return end_turn(
        key, current,
        rejected({errc::overloaded,
                  "the key has too many sends for an older member; replay the rest later"}));
  }
  read_rows(
      key, {order.ids().begin(), order.ids().end()}, current,
      [this, key, order, current](const key_rows& rows) {
        wire::Reply reply;
        for (const std::string& id : order.ids()) {
          if (std::ranges::count(reply.keys(), id) == 0 && steer(*key, order.kind(), id, rows))
            reply.add_keys(id);
        }
        write(key, write_without_state(), std::move(reply), {current.done});
      });
}

bool stored_keys::steer(key_entry& key, wire::Order::Kind order, const std::string& id,
                        const key_rows& rows) {
  key_outbox& outbox = key.claim->outbox;
  const bool drops = order == wire::Order::DROP_WORK;
  const auto parked = decode_parked(rows.contains(id) ? rows.at(id) : "");
  if (!id.starts_with(dead_letter_prefix)) {
    const key_outbox::send* send =
        parked && id.starts_with(backlog_prefix) ? &parked->send() : nullptr;
    return steer_timer(key.state.timers, order, id, parts().context.now) ||
           (drops ? outbox.drop(id, send) : outbox.retry(id, send));
  }
  if (!parked) return false;
  outbox.delete_row(id);
  if (drops) return true;
  if (parked->has_send()) {
    add_send(*key.claim, parked->send(), 0);
  } else {
    const std::string& name = parked->timer().name();
    const std::string free_name = key.state.timers.contains(name) ? concat({name, " ", id}) : name;
    key.state.timers[free_name] = {.due = parts().context.now,
                                   .request = parked->timer().request(),
                                   .period = duration(parked->timer().period_ns())};
  }
  return true;
}

void stored_keys::adopt(const entry_ptr& key, wire::KeyHandover moved, time_point deadline,
                        reply_callback done) {
  waiting_request request{.call = {}, .deadline = deadline, .done = std::move(done)};
  request.call.set_priority(wire::Call::URGENT);
  *request.call.add_handovers() = std::move(moved);
  key->waiting.push_front(std::move(request));
}

// A handover may come twice, so it never replaces what is stored.
void stored_keys::store_handover(const entry_ptr& key, const wire::KeyHandover& moved,
                                 const turn& current) {
  if (key->state.bytes && !moved.repeated()) {
    parts().context.log.warn(
        "keys_dropped",
        {{"service", service()}, {"keys", "1"}, {"reason", "the store has a state already"}});
  }
  if (key->state.bytes) return end_turn(key, current, {});
  auto pending = decode_work(moved.timers());
  if (!pending) return end_turn(key, current, failure(pending.error()));
  key_state state{.bytes = moved.state(), .timers = timers_from_wire(*pending, parts().context)};
  for (const wire::KeyTimers::Timer& timer : pending->timers()) {
    if (!timer.dead()) continue;
    key->claim->outbox.add_dead_letter(encode_parked(timer), timer.due_ms());
    state.timers.erase(timer.name());
  }
  commit(key, {}, std::move(state), current);
}

std::optional<wire::Reply> stored_keys::check_change(const key_entry& key, const key_state& state,
                                                     const turn& current) {
  const cluster_section& settings = parts().context.settings;
  if (auto problem = check_state_size(state, 0, settings)) return failure(problem);
  // A handover that comes again would undo it.
  if (state.is_erased && !others_have_settled())
    return failure({errc::unavailable, "no key can be erased while the keys move into the store"});
  const send_limits rules{.limits = limits(),
                          .settings = settings,
                          .is_accepted = current.is_accepted,
                          .depth = current.identity.sent.outbox_depth()};
  const error problem = rules.check(key.claim->outbox, state);
  const bool is_full = current.is_accepted && is_caused_by(failure_cause::limit, problem);
  if (current.is_accepted && !state.sends.empty())
    key.claim->full_size = is_full ? key.claim->outbox.size() : UINT64_MAX;
  if (!problem) return std::nullopt;
  wire::Reply reply = failure(problem);
  const auto lacks_room = [](const auto& named) { return named.second.lacks_room; };
  reply.set_backlog_full(is_full && std::ranges::any_of(key.claim->outbox.receivers(), lacks_room));
  return reply;
}

// A position has only the low half of the fencing number.
void stored_keys::add_send(key_claim& claimed, key_outbox::send request,
                           std::uint32_t depth) const {
  const std::int64_t now_ms = parts().context.wall_clock_ms();
  request.set_epoch(claimed.requests.own_epoch(now_ms) + (claimed.fencing >> 32U));
  request.set_depth(depth + 1);
  request.set_sent_ms(now_ms);
  request.set_scale(parts().context.clock.scale());
  request.clear_reason();
  claimed.outbox.add(std::move(request), outbox_window());
}

// An error may follow from the state, too. So it waits for a write, which shows that the state was the latest.
void stored_keys::commit(const entry_ptr& key, wire::Reply&& reply, key_state state,
                         const turn& current) {
  if (current.identity.is_refused_send(error_in(reply))) reply.set_not_run(false);
  const bool must_write = current.is_awaited ? !reply.not_run() : has_unsaved_work(*key);
  if (!state.bytes && !must_write) return end_turn(key, current, std::move(reply));
  if (const error problem = check_writing(*key))
    return end_turn(key, current, uncommitted(problem.text));
  if (needs_no_commit(*key, state, current.identity.sent)) {
    key->state.worker = std::move(state.worker);
    return confirm_claim(key, std::move(reply), current);
  }
  store_request request = write_without_state();
  if (!state.bytes) return write(key, std::move(request), std::move(reply), current);
  for (detail::key_send& each : std::exchange(state.sends, {})) {
    if (each.is_cancellation) {
      key->claim->outbox.cancel({each.service, each.key});
    } else {
      add_send(*key->claim, send_to_wire(std::move(each)), current.identity.sent.outbox_depth());
    }
  }
  request.keeps_state = state.is_unchanged && (key->state.bytes || state.timers.empty());
  if (request.keeps_state) state.bytes = std::move(key->state.bytes);
  if (state.is_erased) {
    request.kind = store_request::action::erase_key;
    state = {};
  }
  key->state = std::move(state);
  write(key, std::move(request), std::move(reply), current);
}

// While no other node has claimed the key, the state that was read is the latest.
void stored_keys::confirm_claim(const entry_ptr& key, wire::Reply&& reply, const turn& current) {
  auto receive = [this, key, current, fencing = key->claim->fencing,
                  reply = std::move(reply)](const result<store_response>& response) mutable {
    if (!response && response.error().code == errc::fenced)
      return end_turn(key, current, uncommitted(response.error().text));
    if (!response) return end_turn(key, current, unconfirmed_by_store(response.error()));
    if (response->fencing == fencing) return end_turn(key, current, std::move(reply));
    end_claim(*key);
    work().review_later(key->name);
    end_turn(key, current, uncommitted("another node has claimed the key during the request"));
  };
  parts().context.store.execute(
      {.kind = store_request::action::read_fencing, .lease = lease_of(service(), key->name)},
      then_deliver(std::move(receive)));
}

// For a reply that rests on earlier commits, which no later owner can undo.
void stored_keys::confirm_generation(const entry_ptr& key, wire::Reply&& reply,
                                     const turn& current) {
  auto receive = [this, key, current,
                  reply = std::move(reply)](const result<store_response>& response) mutable {
    if (!response) {
      const error& problem = response.error();
      reply =
          problem.code == errc::fenced ? misrouted(problem.text) : unconfirmed_by_store(problem);
    }
    end_turn(key, current, std::move(reply));
  };
  parts().context.store.execute(generation_check(), then_deliver(std::move(receive)));
}

void stored_keys::write(const entry_ptr& key, store_request request, wire::Reply&& reply,
                        const turn& current) {
  const cluster_context& context = parts().context;
  key_claim& claimed = *key->claim;
  request.lease = lease_of(service(), key->name);
  request.fencing = claimed.fencing;
  if (!request.keeps_state) request.value = key->state.bytes.value_or("");
  request.rows = claimed.requests.record(current.identity, reply, context.wall_clock_ms(),
                                         request.kind == store_request::action::erase_key);
  save_work_of(*key, service(), context, request);
  const bool has_work = request.timers.has_value();
  leave_out_unchanged_rows(*key, request);
  count_kept_bytes(claimed);
  auto written = [this, key, current, start = context.now, has_work,
                  generation = context.store_generation,
                  reply = std::move(reply)](const result<store_response>& response) mutable {
    if (response) commit_time_.record((last_commit_ = parts().context.now) - start);
    if (response && key->claim) {
      key->claim->outbox.confirm();
      key->claim->trusted_until = start + claim_trust_time;
      work().review(*key);
    }
    if (response) return end_turn(key, current, std::move(reply));
    end_claim(*key);
    if (has_work || response.error().code == errc::fenced) work().review_later(key->name);
    if (response.error().code == errc::fenced)
      return end_turn(key, current, uncommitted(reason_for_fence(generation, parts().context)));
    end_turn(key, current, unconfirmed_by_store(response.error()));
  };
  context.store.execute(std::move(request), then_deliver(std::move(written)));
}

}  // namespace troupe::cluster
