#include "actors/cluster/calls/call_sequences.hpp"

#include <troupe/support/mix.hpp>

#include <algorithm>
#include <iterator>
#include <utility>

namespace troupe::cluster {

bool recognizes_retries(const wire::Offer& offer) {
  return offer.kind() == wire::Offer::KEYED_IN_STORE && offer.repeatable();
}

// While no attempt can have had an effect, the call takes a new number, which no watermark covers.
void call_sequences::assign(open_call& open, const wire::Offer& offer) {
  if (open.request.has_one_attempt) return;
  wire::Call& call = *open.frame.mutable_call();
  if (call.identity().predecessor() != 0) call.mutable_identity()->clear_predecessor();
  if (open.is_bound_to_sequence()) return;
  release(open);
  if (recognizes_retries(offer)) open.sequence = reserve(call, 1);
}

sequence_set::iterator call_sequences::reserve(wire::Call& call, std::size_t count) {
  const auto clock_us =
      static_cast<std::uint64_t>(std::max<std::int64_t>(context_.wall_clock_ms(), 0)) * 1000;
  const std::uint64_t first = std::max(last_sequence_ + 1, clock_us);
  last_sequence_ = first + count - 1;
  const bool is_first_attempt = call.identity().sender() == 0;
  const auto own = add(call, first);
  // Further attempts keep their order by their shared pause.
  if (is_first_attempt && call.identity().oldest_open() != first)
    call.mutable_identity()->set_predecessor(std::prev(own)->second);
  return own;
}

void call_sequences::adopt(open_call& open) {
  wire::Call& call = *open.frame.mutable_call();
  if (const std::uint64_t sequence = call.identity().sequence(); sequence != 0)
    open.sequence = add(call, sequence);
}

sequence_set::iterator call_sequences::add(wire::Call& call, std::uint64_t sequence) {
  const std::uint64_t key_hash = mix(stable_hash(call.service()), stable_hash(call.key()));
  const auto own = open_sequences_.emplace(key_hash, sequence);
  wire::Identity& identity = *call.mutable_identity();
  identity.set_sender(members_.self().record.node_id());
  identity.set_sequence(sequence);
  identity.set_oldest_open(open_sequences_.lower_bound({key_hash, 0})->second);
  return own;
}

// A send may be what ends a process, so it takes no more of them along than a call.
bool call_sequences::outlasts_loss(open_call& open, const error& loss) const {
  const wire::Call& call = open.frame.call();
  if (!open.sequence || !call.one_way()) return false;
  if (is_caused_by(failure_cause::store, loss)) return true;
  const auto has_ended = [this](const auto& process) {
    const member* const node = members_.table().find(process.first);
    return node == nullptr || node->is_gone() || node->record.node_id() != process.second;
  };
  const std::pair latest(call.target(), open.target_id);
  open.lost_processes.erase(latest);
  const auto ended = std::ranges::count_if(open.lost_processes, has_ended);
  open.lost_processes.insert(latest);
  return std::cmp_less(ended + 1, open.max_attempts);
}

void call_sequences::release(open_call& open) {
  if (!open.sequence) return;
  open_sequences_.erase(*std::exchange(open.sequence, std::nullopt));
  open.frame.mutable_call()->mutable_identity()->clear_sequence();
}

}  // namespace troupe::cluster
