#include "actors/cluster/call_sequences.hpp"

#include <algorithm>

namespace troupe::cluster {

bool recognizes_retries(const wire::Offer& offer) {
  return offer.kind() == wire::Offer::KEYED_IN_STORE && offer.repeatable();
}

// While no attempt can have had an effect, the call takes a new number, which no watermark covers.
void call_sequences::assign(open_call& open, const wire::Offer& offer) {
  if (open.request.has_one_attempt || open.is_bound_to_sequence()) return;
  wire::Call& call = *open.frame.mutable_call();
  release(open);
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

void call_sequences::release(open_call& open) {
  if (!open.sequence) return;
  open_sequences_.erase(*std::exchange(open.sequence, std::nullopt));
  open.frame.mutable_call()->mutable_identity()->clear_sequence();
}

}  // namespace troupe::cluster
