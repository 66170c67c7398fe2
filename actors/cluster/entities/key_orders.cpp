#include "actors/cluster/entities/key_orders.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/cluster/entities/timer_encoding.hpp"
#include "actors/cluster/entities/timer_rules.hpp"

namespace troupe::cluster {
namespace {

// A handover may come twice, so it never replaces what is stored.
void store_handover(stored_keys& keys, const key_ptr& key, const request_ptr& request) {
  const cluster_context& context = keys.parts().context;
  const wire::KeyHandover& moved = request->arrived.call.handovers(0);
  if (key->claim->has_state && !moved.repeated()) {
    context.log.warn(
        "keys_dropped",
        {{"service", keys.service()}, {"keys", "1"}, {"reason", "the store has a state already"}});
  }
  // That state may not be committed yet.
  if (key->claim->has_state) return key_commits::add(*key, key_commit::need::fence, request, {});
  const auto pending = decode_work(moved.timers());
  if (!pending) return stored_keys::answer(*key, request, failure(pending.error()));
  key_state state{.bytes = moved.state(), .timers = timers_from_wire(*pending, context)};
  key->claim->park_dead_timers(state.timers, context);
  keys.commits().accept(key, request, {}, std::move(state));
}

void reset_key(stored_keys& keys, const key_ptr& key, const request_ptr& request) {
  key_state erased{.bytes = std::string(), .is_erased = true};
  if (auto refusal = keys.commits().check_change(*key, erased, *request))
    return stored_keys::answer(*key, request, *std::move(refusal));
  keys.forget_troubles_of(key->name);
  key->claim->outbox.clear();
  key->claim->changes.erases_letters = true;
  keys.commits().accept(key, request, {}, std::move(erased));
}

bool steer_work(stored_keys& keys, key_claim& claim, detail::key_timers& timers,
                wire::Order::Kind order, const std::string& id, const key_rows& rows) {
  const cluster_context& context = keys.parts().context;
  const bool drops = order == wire::Order::DROP_WORK;
  const auto parked = decode_parked(rows.contains(id) ? rows.at(id) : "");
  if (!id.starts_with(dead_letter_prefix)) {
    const key_outbox::send* send =
        parked && id.starts_with(backlog_prefix) ? &parked->send() : nullptr;
    return steer_timer(timers, order, id, context.now) ||
           (drops ? claim.outbox.drop(id, send) : claim.outbox.retry(id, send));
  }
  if (!parked) return false;
  claim.outbox.delete_row(id);
  if (drops) return true;
  if (parked->has_send()) {
    claim.add_send(parked->send(), 0, keys.outbox_window(), context);
  } else {
    const std::string& name = parked->timer().name();
    timers[timers.contains(name) ? concat({name, " ", id}) : name] = {
        .due = context.now,
        .request = parked->timer().request(),
        .period = duration(parked->timer().period_ns())};
  }
  return true;
}

void steer_all(stored_keys& keys, const key_ptr& key, const request_ptr& request,
               const key_rows& rows) {
  const wire::Order& order = request->arrived.call.order();
  key_claim& claim = *key->claim;
  wire::Reply reply;
  const bool is_there = key->memory->use([&](key_record& record) {
    for (const std::string& id : order.ids()) {
      if (std::ranges::count(reply.keys(), id) == 0 &&
          steer_work(keys, claim, record.timers, order.kind(), id, rows))
        reply.add_keys(id);
    }
    claim.note_record(record);
  });
  key_commits::add(*key, key_commit::need::write, request, std::move(reply));
  if (!is_there) keys.drop(key);
}

}  // namespace

void execute_order(stored_keys& keys, const key_ptr& key, const request_ptr& request) {
  const cluster_context& context = keys.parts().context;
  const wire::Call& call = request->arrived.call;
  const auto reject = [key, request](const error& reason) {
    stored_keys::answer(*key, request, rejected(reason));
  };
  if (context.now >= request->arrived.deadline)
    return reject({errc::deadline_exceeded, "earlier requests for the key took too long"});
  if (!call.handovers().empty()) return store_handover(keys, key, request);
  if (call.order().kind() == wire::Order::RESET_KEY) return reset_key(keys, key, request);
  key->read = {{call.order().ids().begin(), call.order().ids().end()},
               [&keys, key, request, reject](const result<key_rows>& rows) {
                 if (rows) return steer_all(keys, key, request, *rows);
                 if (key->is_serving()) return reject(as_error_of_store(rows.error()));
                 stored_keys::answer(*key, request, misrouted(rows.error().text));
               }};
}

}  // namespace troupe::cluster
