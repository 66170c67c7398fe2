#include "actors/cluster/entities/outbox_call.hpp"

#include <xxhash.h>
#include <troupe/support/text.hpp>
#include <troupe/time_limit.hpp>

#include "actors/cluster/entities/key_lease.hpp"

namespace troupe::cluster {
namespace {

bool takes_named_messages(const wire::Offer& offer) {
  return offer.signature().starts_with("google.protobuf.Any -> ");
}

// The sender does not know whether its receiver has several messages.
std::string payload_for(const wire::Offer& receiver, const wire::KeyTimers::Send& send) {
  if (!takes_named_messages(receiver) || send.type() == "google.protobuf.Any")
    return send.request();
  wire::NamedMessage named;
  named.set_type_url(concat({"type.googleapis.com/", send.type()}));
  named.set_value(send.request());
  return named.SerializeAsString();
}

// A later release may bring the service or the type, so the send waits for those.
result<provider> find_receiver_of(service_directory& directory, const wire::KeyTimers::Send& send) {
  const auto* placement = directory.find(send.service());
  if (placement == nullptr) return error{errc::unavailable, "no member offers the service"};
  const provider* owner = owner_of(send.key(), placement->owners);
  const std::string signature_start = concat({send.type(), " -> "});
  const provider* receiver = nullptr;
  for (const provider& candidate : placement->providers) {
    if ((owner == nullptr || owner->node == candidate.node) &&
        (candidate.offer->signature().starts_with(signature_start) ||
         takes_named_messages(*candidate.offer)))
      receiver = &candidate;
  }
  if (receiver == nullptr)
    return error{errc::unavailable, concat({"the service takes no ", send.type()})};
  if (is_keyed(*receiver->offer) && send.key().empty())
    return error{errc::bad_input, "the service has keys, and the send names none"};
  return *receiver;
}

// Any other receiver would get a whole batch again after a lost reply. A replay goes alone.
std::size_t count_for_batch(const cluster_parts& parts, const wire::Offer& receiver,
                            std::span<const wire::KeyTimers::Send* const> sends) {
  if (receiver.kind() != wire::Offer::KEYED_IN_STORE) return 1;
  const std::size_t max_bytes =
      std::min<std::size_t>(max_bytes_of_sends, parts.context.settings.message_limit_bytes / 4);
  std::size_t count = 0;
  for (std::size_t bytes = 0; count < sends.size(); ++count) {
    const wire::KeyTimers::Send& send = *sends[count];
    bytes += send.request().size() + send.type().size() + bytes_of_send_ids;
    if (bytes > max_bytes || !send.former_positions().empty() ||
        (send.type() != sends[0]->type() && !takes_named_messages(receiver)))
      break;
  }
  return std::max<std::size_t>(count, 1);
}

void add_batch(wire::Call& call, const wire::Offer& receiver,
               std::span<const wire::KeyTimers::Send* const> sends, rng& random) {
  wire::SendBatch& batch = *call.mutable_batch();
  batch.set_signature(call.signature());
  call.set_signature("sends");
  for (const wire::KeyTimers::Send* send : sends) {
    add_send(batch, {.payload = payload_for(receiver, *send), .request_id = random() | 1U});
    batch.add_outbox_positions(send->position());
    batch.add_outbox_depths(send->depth());
  }
}

}  // namespace

std::string outbox_name_of(const std::string& lease) {
  const XXH128_hash_t hash = XXH3_128bits(lease.data(), lease.size());
  return concat({hex_number(hash.high64), hex_number(hash.low64)});
}

outbox_call make_outbox_call(const cluster_parts& parts, const std::string& service,
                             const std::string& key,
                             std::span<const wire::KeyTimers::Send* const> sends) {
  const wire::KeyTimers::Send& send = *sends.front();
  const result<provider> receiver = find_receiver_of(parts.directory, send);
  if (!receiver) return {.problem = receiver.error()};
  outbox_call prepared{
      .deadline = time_limit(std::chrono::milliseconds(receiver->offer->deadline_ms())).value,
      .count = sends.size() == 1 ? 1 : count_for_batch(parts, *receiver->offer, sends)};
  wire::Call& call = prepared.call;
  call.set_service(send.service());
  call.set_signature(receiver->offer->signature());
  call.set_key(send.key());
  call.set_caller(service);
  if (prepared.count > 1) {
    add_batch(call, *receiver->offer, sends.first(prepared.count), parts.context.random);
  } else {
    call.set_payload(payload_for(*receiver->offer, send));
    call.set_request_id(parts.context.random() | 1U);
  }
  wire::Identity& identity = *call.mutable_identity();
  identity.set_outbox(outbox_name_of(lease_of(service, key)));
  identity.set_outbox_position(send.position());
  identity.set_outbox_epoch(send.epoch());
  identity.set_store_generation(parts.context.store_generation);
  identity.set_outbox_depth(send.depth());
  if (stores_keys(*receiver)) {
    prepared.receiver = receiver_kind::stored_key;
    *identity.mutable_outbox_former_positions() = send.former_positions();
  } else {
    const std::uint64_t first_position =
        send.former_positions().empty() ? send.position() : send.former_positions(0);
    identity.set_idempotency_key(concat({identity.outbox(), "-", hex_number(first_position)}));
  }
  return prepared;
}

bool is_refusal_by(receiver_kind receiver, const error& problem) {
  return verdict_on(problem).is_final && (receiver == receiver_kind::plain || problem.may_have_run);
}

}  // namespace troupe::cluster
