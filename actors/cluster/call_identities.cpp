// The part of `outgoing_calls` that repeats calls to stored keys with one effect. See `kept_requests`.

#include <algorithm>

#include "actors/cluster/outgoing_calls.hpp"

namespace troupe::cluster {

bool outgoing_calls::recognizes_retries(const wire::Offer& offer) {
  return offer.kind() == wire::Offer::KEYED_IN_STORE && offer.knows_identities() &&
         offer.repeatable();
}

// While no attempt can have had an effect, the call takes a new number, which no watermark covers.
void outgoing_calls::assign_sequence(open_call& open, const wire::Offer& offer) {
  if (open.request.has_one_attempt || open.is_bound_to_sequence()) return;
  wire::Call& call = *open.frame.mutable_call();
  release_sequence(open);
  if (!recognizes_retries(offer)) return;
  const auto clock_us =
      static_cast<std::uint64_t>(std::max<std::int64_t>(context_.wall_clock_ms(), 0)) * 1000;
  last_sequence_ = std::max(last_sequence_ + 1, clock_us);
  const std::uint64_t key_hash = stable_hash(call.key());
  open.sequence = open_sequences_.emplace(key_hash, last_sequence_).first;
  wire::Identity& identity = *call.mutable_identity();
  identity.set_sender(members_.self().record.node_id());
  identity.set_sequence(last_sequence_);
  identity.set_oldest_open(open_sequences_.lower_bound({key_hash, 0})->second);
}

void outgoing_calls::release_sequence(open_call& open) {
  if (!open.sequence) return;
  open_sequences_.erase(*std::exchange(open.sequence, std::nullopt));
  open.frame.mutable_call()->mutable_identity()->clear_sequence();
}

void outgoing_calls::receive_from_stored_key(open_call& open, wire::Reply&& reply, bool is_lost) {
  last_sequence_ = std::max(last_sequence_, reply.watermark());
  is_lost |= reply.commit_unknown();
  if (!is_lost && !reply.misrouted()) return finish(open, std::move(reply));
  if (is_lost) ++open.losses;
  if (!open.attempts.empty()) return;
  if (is_lost) return repeat_after_loss(open, std::move(reply));
  if (reply.watermark() != 0 && open.losses > 0) return finish(open, failure(error_in(reply)));
  pause(open, error_in(reply));
}

}  // namespace troupe::cluster
