// The part of `key_table` that changes the state of a key, and reads and writes it in the store.

#include <algorithm>
#include <utility>

#include "actors/cluster/key_lease.hpp"
#include "actors/cluster/key_table.hpp"

namespace troupe::cluster {

namespace {

// Callers must be able to tell a slow store from a slow handler.
error as_error_of_store(error reason) {
  if (reason.code == errc::deadline_exceeded)
    return {errc::unavailable, "the store did not respond in time"};
  reason.may_have_run = true;
  return reason;
}

// Such a refusal is no decision of the handler, and may not come again.
bool is_refusal_of_runtime(const wire::Reply& reply, std::string_view text) {
  return reply.error_text().find(text) != std::string::npos;
}

/// Returns the identity under which the reply is kept.
request_identity identity_to_keep(request_identity identity, wire::Reply& reply) {
  const bool is_circle = is_refusal_of_runtime(reply, "these keys wait for each other");
  if (is_circle || is_refusal_of_runtime(reply, "an operator has dropped it")) identity.key_low = 0;
  if (is_circle && !identity.sent.outbox().empty())
    reply = failure({errc::unavailable, reply.error_text()});
  return identity;
}

}  // namespace

void key_table::count_kept_bytes(key_claim& claimed) {
  kept_bytes_ -= std::exchange(claimed.counted_bytes, claimed.requests.bytes());
  kept_bytes_ += claimed.counted_bytes;
}

void key_table::end_claim(entry& key) {
  if (key.claim) kept_bytes_ -= key.claim->counted_bytes;
  key.claim.reset();
}

error key_table::load(entry& key, store_response stored) {
  // A member with other options has filled this outbox. It is delivered all the same, which takes timers.
  if (!has_timers() && !key_outbox(stored.rows["timers"], 0).is_idle()) limits_.max_timers = 1;
  const std::string timers_row = has_timers() ? stored.rows["timers"] : "";
  auto timers = decode_timers(timers_row, parts_.context);
  if (!timers) return timers.error();
  auto requests = kept_requests::read(stored.rows);
  if (!requests) return requests.error();
  key.state = {.bytes = std::move(stored.value), .timers = *std::move(timers)};
  key.claim = std::make_unique<key_claim>(
      key_claim{stored.fencing, *std::move(requests), key_outbox(timers_row, stored.fencing)});
  count_kept_bytes(*key.claim);
  schedule_timers(key);
  return {};
}

void key_table::claim(const entry_ptr& key) {
  key->is_busy = true;
  const auto claimed = [this, key](result<store_response> response) {
    if (key->is_dropped) return;
    if (const error problem = response ? load(*key, *std::move(response)) : response.error()) {
      count_failure(key->name, problem.code);
      while (!key->waiting.empty())
        dequeue(*key, key->waiting.begin()).done(rejected(as_error_of_store(problem)));
    }
    send_outbox(key);
    key->is_busy = false;
    advance(key);
  };
  parts_.context.store.execute(
      {.kind = store_request::action::claim_key, .lease = lease_of(service_, key->name)},
      with_access(key, claimed));
}

// If another owner changes the row after this read, the commit is fenced.
void key_table::execute_unless_delivered(const entry_ptr& key, waiting_request request,
                                         turn current) {
  store_request read{.kind = store_request::action::read_row,
                     .lease = lease_of(service_, key->name),
                     .value = kept_requests::outbox_row(current.identity.sent)};
  auto proceed = [this, key, request = std::move(request),
                  current = std::move(current)](const result<store_response>& row) mutable {
    if (key->is_dropped) return current.done(misrouted("the key has moved"));
    const auto last =
        row ? kept_requests::outbox_position_in(row->value.value_or("")) : row.error();
    if (!last) return end_turn(key, current.done, rejected(last.error()));
    if (current.identity.sent.outbox_position() <= *last) return end_turn(key, current.done, {});
    execute(key, std::move(request), std::move(current));
  };
  parts_.context.store.execute(std::move(read), with_access(key, std::move(proceed)));
}

error key_table::check_change(const entry& key, const key_state& state, const turn& current) const {
  if (auto problem = check_state_size(state, 0, parts_.context.settings)) return problem;
  // A handover that comes again would undo it.
  if (is_stored_ && state.is_erased && !parts_.directory.find(service_)->others_have_settled)
    return {errc::unavailable, "no key can be erased while the keys move into the store"};
  if (state.sends.empty()) return {};
  if (!is_stored_) return missing_outbox();
  const key_outbox& outbox = key.claim->outbox;
  if (!std::ranges::all_of(state.sends, &detail::key_send::is_cancellation) &&
      check_state_size(state, outbox.bytes(), parts_.context.settings))
    return {errc::overloaded,
            "the outbox of the key would exceed half of cluster.message_limit_bytes"};
  return outbox.check(state.sends, current.identity.sent.outbox_depth(), limits_.max_outbox);
}

// An error may follow from the state, too. So it waits for a write, which shows that the state was the latest.
void key_table::commit(const entry_ptr& key, wire::Reply&& reply, key_state state,
                       const turn& current) {
  const bool must_write =
      is_stored_ && !reply.not_run() &&
      (current.is_awaited || (key->claim && key->claim->outbox.has_unsaved_removals()));
  if (!state.bytes && !must_write) return end_turn(key, current.done, std::move(reply));
  if (key->is_dropped)
    return end_turn(key, current.done, uncommitted("the node has lost the key during the request"));
  if (const auto problem = is_stored_ ? parts_.members.check_writing() : error{})
    return end_turn(key, current.done, uncommitted(problem.text));
  if (const error problem = state.bytes ? check_change(*key, state, current) : error{}) {
    reply = failure(problem);
    state = {};
  }
  using action = store_request::action;
  store_request request{.kind = state.is_erased ? action::erase_key : action::write_key,
                        .keeps_state = !state.bytes};
  if (state.bytes) change_state(*key, std::move(state), current);
  if (!is_stored_) return end_turn(key, current.done, std::move(reply));
  write(key, std::move(request), std::move(reply), current);
}

void key_table::change_state(entry& key, key_state state, const turn& current) {
  if (is_stored_)
    key.claim->outbox.add(std::exchange(state.sends, {}), current.identity.sent.outbox_depth());
  key.state = state.is_erased ? key_state{} : std::move(state);
  ++key.version;
  schedule_timers(key);
}

void key_table::write(const entry_ptr& key, store_request request, wire::Reply&& reply,
                      const turn& current) {
  key_claim& claimed = *key->claim;
  request.lease = lease_of(service_, key->name);
  request.fencing = claimed.fencing;
  if (!request.keeps_state) request.value = key->state.bytes.value_or("");
  if (has_timers())
    request.timers =
        encode_timers(key->state.timers, parts_.context) + claimed.outbox.take_encoded();
  const request_identity identity = identity_to_keep(current.identity, reply);
  request.rows = claimed.requests.record(identity, reply, parts_.context.wall_clock_ms(),
                                         request.kind == store_request::action::erase_key);
  count_kept_bytes(claimed);
  auto written = [this, key, done = current.done,
                  reply = std::move(reply)](const result<store_response>& response) mutable {
    if (response && key->claim) {
      key->claim->outbox.confirm();
      send_outbox(key);
    }
    if (response) return end_turn(key, done, std::move(reply));
    end_claim(*key);  // Only a new claim shows what the store has.
    key->state = {};
    if (has_timers()) timers_.set(key->name, parts_.context.now + timer_pause);
    if (response.error().code == errc::fenced)
      return end_turn(key, done,
                      uncommitted("another node has claimed the key during the request"));
    wire::Reply unknown = failure(as_error_of_store(response.error()));
    unknown.set_commit_unknown(true);
    end_turn(key, done, std::move(unknown));
  };
  parts_.context.store.execute(std::move(request), with_access(key, std::move(written)));
}

// The request was executed, but has certainly not changed the state.
wire::Reply key_table::uncommitted(const std::string& reason) const {
  const auto* offer = parts_.directory.own_offer(service_);
  wire::Reply reply = failure({errc::unavailable, reason});
  reply.set_misrouted(offer != nullptr && offer->repeatable());
  return reply;
}

}  // namespace troupe::cluster
