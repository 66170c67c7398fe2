// The part of `key_table` that moves keys in memory to their new owners.

#include <algorithm>
#include <utility>

#include "actors/cluster/key_table.hpp"

namespace troupe::cluster {

namespace {

// Many small keys are on their way at once, or one large one.
constexpr std::size_t max_handover_bytes = 1U << 20U;
constexpr std::size_t max_batch_bytes = 128U << 10U;
constexpr duration handover_time_per_byte = std::chrono::microseconds(1);
constexpr int handover_intervals = 10;

std::size_t max_keys_on_way_to(const provider& successor) {
  if (!successor.offer->knows_identities()) return 128;
  return stores_keys(successor) ? 256 : 4096;
}

// Older releases send and take one key in a call.
void to_single_handover(wire::Call& call) {
  const wire::KeyHandover& moved = call.handovers(0);
  call.set_key(moved.key());
  call.set_payload(moved.state());
  call.set_handover_timers(moved.timers());
  call.set_handover_version(moved.version());
  call.set_handover_repeated(moved.repeated());
  call.clear_handovers();
}

wire::KeyHandover from_single_handover(const wire::Call& call) {
  wire::KeyHandover moved;
  moved.set_key(call.key());
  moved.set_state(call.payload());
  moved.set_timers(call.handover_timers());
  moved.set_version(call.handover_version());
  moved.set_repeated(call.handover_repeated());
  return moved;
}

}  // namespace

void key_table::adopt_all(wire::Call&& call, time_point deadline, reply_callback done) {
  if (call.handovers().empty()) return adopt(from_single_handover(call), deadline, std::move(done));
  struct progress {
    int open;
    reply_callback done;
    wire::Reply reply = {};
  };
  const auto batch = std::make_shared<progress>(progress{call.handovers_size(), std::move(done)});
  for (wire::KeyHandover& moved : *call.mutable_handovers()) {
    auto count = [batch, name = moved.key()](const wire::Reply& reply) {
      if (error_in(reply)) batch->reply.add_keys(name);
      if (--batch->open == 0) batch->done(std::move(batch->reply));
    };
    adopt(std::move(moved), deadline, std::move(count));
  }
}

void key_table::adopt(wire::KeyHandover moved, time_point deadline, reply_callback done) {
  const auto shard = shards_->of(moved.key());
  // The limit does not hold for a handover, or its state would be lost. The cluster as a whole stays bounded.
  const entry_ptr key = use(moved.key(), true);
  if (is_stored_) {
    key->waiting.push_front({.call = {}, .deadline = deadline, .done = std::move(done)});
    *key->waiting.front().call.add_handovers() = std::move(moved);
  } else {
    done(adopt_in_memory(*key, moved));
  }
  advance(key);
}

// If this node is handing over the same key, both would drop it. So it accepts none that is busy.
wire::Reply key_table::adopt_in_memory(entry& key, wire::KeyHandover& moved) {
  if (moved.version() < key.version) return {};
  if (key.is_busy || !owns(key.name)) return misrouted("the new owner is not ready");
  auto timers = decode_timers(moved.timers(), parts_.context);
  if (!timers) return failure(timers.error());
  key.state = {.bytes = std::move(*moved.mutable_state()), .timers = *std::move(timers)};
  schedule_timers(key);
  key.version = moved.version();
  key.may_have_moved = moved.repeated();
  return {};
}

// A handover may come twice, so it never replaces what is stored.
void key_table::adopt_in_store(const entry_ptr& key, const wire::KeyHandover& moved,
                               const turn& current) {
  if (key->state.bytes && !moved.repeated()) {
    parts_.context.log.warn(
        "keys_dropped",
        {{"service", service_}, {"keys", "1"}, {"reason", "the store has a state already"}});
  }
  if (key->state.bytes) return end_turn(key, current.done, {});
  auto timers = decode_timers(moved.timers(), parts_.context);
  if (!timers) return end_turn(key, current.done, failure(timers.error()));
  commit(key, {}, {.bytes = moved.state(), .timers = *std::move(timers)}, current);
}

void key_table::hand_over(handover_batch batch) {
  auto finish = [this, keys = std::move(batch.keys),
                 bytes = batch.bytes](const wire::Reply& reply) {
    handover_bytes_ -= bytes;
    const std::set<std::string_view> refused(reply.keys().begin(), reply.keys().end());
    bool has_progress = false;
    for (const entry_ptr& key : keys) {
      const auto shard = shards_->of(key->name);
      key->is_busy = false;
      if (!reply.error_code().empty() || key->is_dropped || refused.contains(key->name)) {
        advance(key);
        continue;
      }
      parts_.context.count(event::key_moved);
      drop(key);
      has_progress = true;
    }
    if (has_progress) continue_handovers();
  };
  const auto max_time = handover_intervals * parts_.context.interval +
                        static_cast<std::int64_t>(handover_bytes_) * handover_time_per_byte;
  batch.call.set_service(service_);
  batch.call.set_priority(wire::Call::URGENT);
  parts_.calls.start({.call = std::move(batch.call),
                      .deadline = parts_.context.now + max_time,
                      .done = std::move(finish),
                      .has_one_attempt = true});
}

void key_table::add_to_batch(const std::string& name, std::vector<handover_batch>& batches) {
  const auto shard = shards_->of(name);
  const entry_ptr key = shard->find(name);
  const provider* successor = key->is_busy || !key->state.bytes ? nullptr : owner(name);
  if (successor == nullptr) return;
  auto batch = std::ranges::find_if(batches, [successor](const handover_batch& open) {
    return open.call.handovers_size() > 0 && open.bytes < max_batch_bytes &&
           open.call.target() == successor->node->name();
  });
  if (batch == batches.end()) {
    batch = batches.emplace(batches.end());
    batch->call.set_target(successor->node->name());
    batch->call.set_handover_version(1);
  }
  wire::KeyHandover& moved = *batch->call.add_handovers();
  moved.set_key(name);
  moved.set_state(*key->state.bytes);
  moved.set_timers(encode_timers(key->state.timers, parts_.context));
  moved.set_version(key->version);
  moved.set_repeated(std::exchange(key->may_have_moved, true));
  const std::size_t bytes =
      std::max(max_handover_bytes / max_keys_on_way_to(*successor), moved.ByteSizeLong());
  if (!successor->offer->knows_identities()) to_single_handover(batch->call);
  batch->keys.push_back(key);
  batch->bytes += bytes;
  handover_bytes_ += bytes;
  key->is_busy = true;
}

void key_table::continue_handovers() {
  const auto* offer = parts_.directory.own_offer(service_);
  if (offer == nullptr || is_stored_) return;
  std::vector<handover_batch> batches;
  // Waiting for room keeps the batches from getting ever smaller.
  const bool has_room = handover_bytes_ + max_batch_bytes <= max_handover_bytes;
  for (auto turns = leaving_.size(); has_room && handover_bytes_ < max_handover_bytes && turns > 0;
       --turns) {
    const auto next = leaving_.upper_bound(last_handover_);
    last_handover_ = next == leaving_.end() ? *leaving_.begin() : *next;
    add_to_batch(last_handover_, batches);
  }
  for (handover_batch& batch : batches) hand_over(std::move(batch));
  const auto& owners = parts_.directory.find(service_)->owners;
  if (size() == 0 && !owners.empty() && std::ranges::all_of(owners, stores_keys))
    return follow_into_store();
  const auto settled = leaving_.empty() ? placement_hash_ : 0;
  if (offer->settled_placement() == settled) return;
  parts_.directory.update_own_offer(service_,
                                    [&](wire::Offer& own) { own.set_settled_placement(settled); });
}

void key_table::follow_into_store() {
  parts_.context.log.warn(
      "keys_follow_into_store",
      {{"service", service_},
       {"reason", "other members have recovery = store; to end that, stop all of them at once"}});
  parts_.directory.update_own_offer(
      service_, [](wire::Offer& own) { own.set_kind(wire::Offer::KEYED_IN_STORE); });
  configure(*parts_.directory.own_offer(service_), limits_);
}

}  // namespace troupe::cluster
