// The part of `key_table` that delivers the outboxes of stored keys.

#include <xxhash.h>
#include <troupe/support/text.hpp>

#include <bit>

#include "actors/cluster/key_lease.hpp"
#include "actors/cluster/key_table.hpp"

namespace troupe::cluster {

namespace {

constexpr std::uint32_t max_open_sends = 64;  // to one service

}  // namespace

result<wire::Call> key_table::outbox_call(const entry& key, const wire::KeyTimers::Send& send) {
  const auto* placement = parts_.directory.find(send.service());
  if (placement == nullptr) return error{errc::unavailable, "no member offers the service"};
  const provider* receiver = nullptr;
  for (const provider& candidate : placement->providers) {
    if (!candidate.offer->knows_identities())
      return error{errc::unavailable, concat({candidate.node->name(), " runs an older release"})};
    if (candidate.offer->signature().starts_with(concat({send.type(), " -> "})))
      receiver = &candidate;
  }
  if (receiver == nullptr)
    return error{errc::unavailable, concat({"the service takes no ", send.type()})};
  wire::Call call;
  call.set_service(send.service());
  call.set_signature(receiver->offer->signature());
  call.set_key(send.key());
  call.set_payload(send.request());
  call.set_caller(service_);
  call.set_request_id(parts_.context.random() | 1U);
  const std::string sender = lease_of(service_, key.name);
  const XXH128_hash_t hash = XXH3_128bits(sender.data(), sender.size());
  wire::Identity& identity = *call.mutable_identity();
  identity.set_outbox(concat({hex_number(hash.high64), hex_number(hash.low64)}));
  identity.set_outbox_position(send.position());
  identity.set_outbox_depth(send.depth());
  if (!stores_keys(*receiver))
    identity.set_idempotency_key(concat({identity.outbox(), "-", hex_number(send.position())}));
  return call;
}

// A call that ends at once has not arrived, so nothing leaves the outbox during the loop.
void key_table::send_outbox(const entry_ptr& key) {
  if (!key->claim) return;
  for (key_outbox::pending* request : key->claim->outbox.heads()) {
    if (request->due > parts_.context.now) continue;
    const std::string& service = request->send.service();
    receiving_service& receiver = receivers_[service];
    // Receivers that hang leave half of the room to others. The key's timer brings this request back.
    if (request->failures > 0 && receiver.open_sends >= max_open_sends / 2) continue;
    if (receiver.open_sends >= max_open_sends) {
      receiver.waiting_keys.insert(key->name);
      continue;
    }
    ++receiver.open_sends;
    request->is_open = true;
    auto done = [this, key, service,
                 position = request->send.position()](const wire::Reply& reply) {
      end_send(key, service, position, error_in(reply));
    };
    auto call = outbox_call(*key, request->send);
    if (!call) {
      done(rejected(call.error()));
      continue;
    }
    parts_.calls.start({.call = *std::move(call),
                        .deadline = parts_.context.now + key_outbox::send_time,
                        .done = std::move(done),
                        .has_one_attempt = true});
  }
}

void key_table::end_send(const entry_ptr& key, const std::string& service, std::uint64_t position,
                         const error& problem) {
  const auto warn = [&](std::string_view name) {
    parts_.context.log.warn(
        name, {{"service", service_}, {"receiver", service}, {"reason", problem.text}});
  };
  receiving_service& receiver = receivers_.at(service);
  --receiver.open_sends;
  const bool has_arrived = !problem || (problem.code == errc::bad_input && problem.may_have_run);
  if (problem && has_arrived) warn("outbox_request_refused");
  if (!key->claim) return;
  if (has_arrived) {
    key->claim->outbox.remove(position);
    resume_senders(receiver);
    send_outbox(key);
  } else {
    const std::uint32_t failures = key->claim->outbox.postpone(position, parts_.context.now);
    constexpr std::uint32_t quiet_failures =
        7;  // They take about as long as a change of the owners.
    if (failures > quiet_failures) count_failure(key->name, errc::unavailable);
    if (failures > quiet_failures && std::has_single_bit(failures)) warn("outbox_request_failed");
  }
  schedule_timers(*key);
}

void key_table::resume_senders(receiving_service& receiver) {
  while (receiver.open_sends < max_open_sends && !receiver.waiting_keys.empty()) {
    const auto next = receiver.waiting_keys.upper_bound(receiver.last_key);
    receiver.last_key =
        next == receiver.waiting_keys.end() ? *receiver.waiting_keys.begin() : *next;
    receiver.waiting_keys.erase(receiver.last_key);
    if (const entry_ptr key = shards_->of(receiver.last_key)->find(receiver.last_key))
      send_outbox(key);
  }
}

}  // namespace troupe::cluster
