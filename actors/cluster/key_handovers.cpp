// The part of `key_table` that sends keys in memory to their new owners.

#include <algorithm>
#include <utility>

#include "actors/cluster/key_table.hpp"

namespace troupe::cluster {
namespace {

// Up to 128 small keys are on their way at once, or one large one.
constexpr std::size_t max_handover_bytes = 1U << 20U;
constexpr std::size_t min_key_bytes = max_handover_bytes / 128;
constexpr duration handover_time_per_byte = std::chrono::microseconds(1);
constexpr int handover_intervals = 10;

}  // namespace

void key_table::hand_over(const entry_ptr& key, const member& successor, std::size_t bytes) {
  wire::Call call;
  call.set_service(service_);
  call.set_key(key->name);
  call.set_payload(*key->state.bytes);
  call.set_handover_timers(encode_timers(key->state.timers, parts_.context));
  call.set_handover_version(key->version);
  call.set_handover_repeated(std::exchange(key->may_have_moved, true));
  call.set_target(successor.name());
  call.set_priority(wire::Call::URGENT);
  key->is_busy = true;
  handover_bytes_ += bytes;
  const auto finish = [this, key, bytes](const wire::Reply& reply) {
    handover_bytes_ -= bytes;
    key->is_busy = false;
    if (error_in(reply) || key->is_dropped) return advance(key);
    parts_.context.count(event::key_moved);
    drop(key);
    continue_handovers();
  };
  const auto max_time = handover_intervals * parts_.context.interval +
                        static_cast<std::int64_t>(handover_bytes_) * handover_time_per_byte;
  parts_.calls.start({.call = std::move(call),
                      .deadline = parts_.context.now + max_time,
                      .done = finish,
                      .has_one_attempt = true});
}

void key_table::continue_handovers() {
  const auto* offer = parts_.directory.own_offer(service_);
  if (offer == nullptr || is_stored_) return;
  // A handover that fails at once counts as well, so that one turn stays short.
  for (auto spent = handover_bytes_, turns = leaving_.size();
       spent < max_handover_bytes && turns > 0; --turns) {
    const auto next = leaving_.upper_bound(last_handover_);
    last_handover_ = next == leaving_.end() ? *leaving_.begin() : *next;
    const auto key = entries_.at(last_handover_);
    const auto* successor = key->is_busy ? nullptr : owner(key->name);
    if (successor == nullptr) continue;
    const auto bytes = std::max(min_key_bytes, key->state.bytes->size());
    spent += bytes;
    hand_over(key, *successor, bytes);
  }
  const auto settled = leaving_.empty() ? placement_hash_ : 0;
  if (offer->settled_placement() == settled) return;
  parts_.directory.update_own_offer(service_,
                                    [&](wire::Offer& own) { own.set_settled_placement(settled); });
}

}  // namespace troupe::cluster
