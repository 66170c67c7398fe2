#include "actors/cluster/keys/outbox_call.hpp"

#include <xxhash.h>
#include <troupe/support/text.hpp>
#include <troupe/time_limit.hpp>

#include "actors/cluster/keys/key_lease.hpp"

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
    if (!candidate.offer->knows_identities())
      return error{errc::unavailable, concat({candidate.node->name(), " runs an older release"})};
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

}  // namespace

std::string outbox_name_of(const std::string& lease) {
  const XXH128_hash_t hash = XXH3_128bits(lease.data(), lease.size());
  return concat({hex_number(hash.high64), hex_number(hash.low64)});
}

outbox_call make_outbox_call(const cluster_parts& parts, const std::string& service,
                             const std::string& key, const wire::KeyTimers::Send& send) {
  const result<provider> receiver = find_receiver_of(parts.directory, send);
  if (!receiver) return {.problem = receiver.error()};
  outbox_call prepared{
      .deadline = time_limit(std::chrono::milliseconds(receiver->offer->deadline_ms())).value};
  wire::Call& call = prepared.call;
  call.set_service(send.service());
  call.set_signature(receiver->offer->signature());
  call.set_key(send.key());
  call.set_payload(payload_for(*receiver->offer, send));
  call.set_caller(service);
  call.set_request_id(parts.context.random() | 1U);
  wire::Identity& identity = *call.mutable_identity();
  identity.set_outbox(outbox_name_of(lease_of(service, key)));
  identity.set_outbox_position(send.position());
  identity.set_outbox_epoch(send.epoch());
  identity.set_store_generation(parts.context.store_generation);
  identity.set_outbox_depth(send.depth());
  if (stores_keys(*receiver)) {
    prepared.receiver = receiver->offer->knows_backlogs() ? receiver_kind::stored_key
                                                          : receiver_kind::older_stored_key;
  } else {
    identity.set_idempotency_key(concat({identity.outbox(), "-", hex_number(send.position())}));
  }
  return prepared;
}

bool is_refusal_by(receiver_kind receiver, const error& problem) {
  switch (receiver) {
    case receiver_kind::plain: break;
    case receiver_kind::stored_key: return problem.may_have_run && verdict_on(problem).is_final;
    case receiver_kind::older_stored_key:
      return problem.may_have_run && problem.code == errc::bad_input;
  }
  return verdict_on(problem).is_final;
}

// A response that is too large would turn a success into an error, and older releases delete a send after any `bad_input`.
void adapt_to_outbox(wire::Reply& reply) {
  reply.clear_payload();
  const error problem = error_in(reply);
  if (problem.code == errc::bad_input && !verdict_on(problem).is_final)
    reply.set_error_code(std::string(to_string(errc::unavailable)));
}

}  // namespace troupe::cluster
