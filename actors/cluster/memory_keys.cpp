#include "actors/cluster/memory_keys.hpp"

#include <algorithm>
#include <utility>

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

}  // namespace

error memory_keys::check_serving(const key_entry& key) {
  const bool has_only_copy = key.state.bytes && !key.may_have_moved;
  return !has_seen_store_ && owns(key.name) && (has_only_copy || others_have_settled())
             ? error{}
             : moving_key();
}

void memory_keys::attend(const entry_ptr& key) {
  if (key->is_dropped) return;
  const auto shard = shards().of(key->name);
  key->direct.is_reported = false;
  review(*key);
  advance(key);
}

void memory_keys::review(key_entry& key) {
  const auto has_failed = [](const auto& named) { return !named.second.reason.empty(); };
  if (std::ranges::any_of(key.state.timers, has_failed)) {
    troubled_.insert(key.name);
  } else {
    troubled_.erase(key.name);
  }
  work().review(key);
}

void memory_keys::list_troubled_timers(std::vector<pending_entry>& entries,
                                       std::size_t limit) const {
  for (const std::string& key : troubled_) {
    const auto shard = shards().of(key);
    const entry_ptr found = shard->find(key);
    for (const auto& [name, timer] : found->state.timers) {
      if (entries.size() >= limit) return;
      if (!timer.reason.empty())
        entries.push_back(entry_of(service(), key, timer_to_wire(name, timer, parts().context)));
    }
  }
}

void memory_keys::begin_turn(const entry_ptr& key) {
  waiting_request request = key->waiting.take(key->waiting.begin());
  turn current{std::move(request.done)};
  key->is_busy = true;
  key->may_have_moved = false;
  if (!request.call.has_order()) return execute(key, std::move(request), std::move(current));
  const wire::Order& order = request.call.order();
  if (order.kind() == wire::Order::RESET_KEY) {
    troubles().forget(key->name);
    return commit(key, {}, {.bytes = std::string(), .is_erased = true}, current);
  }
  wire::Reply reply;
  for (const std::string& id : order.ids()) {
    if (work().steer_timer(*key, order.kind(), id)) reply.add_keys(id);
  }
  commit(key, std::move(reply), key->state, current);
}

std::optional<wire::Reply> memory_keys::check_change(const key_entry& /*key*/,
                                                     const key_state& state,
                                                     const turn& /*current*/) {
  if (auto problem = check_state_size(state, 0, parts().context.settings)) return failure(problem);
  if (!state.sends.empty()) return failure(missing_outbox());
  return std::nullopt;
}

void memory_keys::commit(const entry_ptr& key, wire::Reply&& reply, key_state state,
                         const turn& current) {
  if (!key->is_dropped) {
    if (state.bytes) key->change_state(std::move(state));
    review(*key);
  } else if (state.bytes) {
    reply = uncommitted("the node has lost the key during the request");
  }
  end_turn(key, current, std::move(reply));
}

// Until the others have settled, one of them may repeat a handover of the state that was erased.
void memory_keys::drop_unless_needed(const entry_ptr& key) {
  if (key->state.bytes) return;
  if (key->version == 0 || !owns(key->name) || others_have_settled()) return drop(key);
  erased_.insert(key->name);
}

void memory_keys::on_drop(key_entry& key) {
  leaving_.erase(key.name);
  troubled_.erase(key.name);
}

void memory_keys::abandon() {
  if (size() > 0)
    parts().context.log.warn("keys_dropped",
                             {{"service", service()}, {"keys", std::to_string(size())}});
  if (size() > 0 || are_shards_open_) drop_all();
  are_shards_open_ = false;
  if (parts().directory.own_offer(service()) == nullptr) has_seen_store_ = false;
}

void memory_keys::drop_idle_keys() {
  const time_point now = parts().context.now;
  shards().for_each([&](const key_shards::access& shard) {
    while (!shard->by_use.empty() && !shard->by_use.front()->is_busy) {
      const entry_ptr key = shard->by_use.front();
      if (now - key->used < limits().idle_time) return;
      shard->mark_as_used(*key, now);
      if (key->state.timers.empty()) drop(key);
    }
  });
}

void memory_keys::tick() {
  troubles().forget_old_failures();
  if (limits().idle_time > duration{0}) drop_idle_keys();
  for (const auto& name : std::exchange(erased_, {})) {
    const auto shard = shards().of(name);
    if (const entry_ptr key = shard->find(name)) advance(key);
  }
  work().tick();
}

void memory_keys::open_shards(const service_placement& placement, bool is_open) {
  if (!std::exchange(are_shards_open_, is_open) && !is_open) return;
  shards().for_each([&](const key_shards::access& shard) {
    shard->own = is_open ? std::optional(key_ownership(placement.owners)) : std::nullopt;
  });
}

void memory_keys::apply_placement() {
  const auto* offer = parts().directory.own_offer(service());
  if (offer == nullptr) return;
  if (offer->kind() == wire::Offer::KEYED_IN_MEMORY) {
    const service_placement& placement = *parts().directory.find(service());
    const bool goes_to_store =
        !placement.owners.empty() && std::ranges::all_of(placement.owners, stores_keys);
    const bool is_news = goes_to_store && !std::exchange(has_seen_store_, true);
    const bool has_changed = std::exchange(placement_hash_, placement.hash) != placement.hash;
    const bool is_open = placement.others_have_settled && !has_seen_store_;
    if (has_changed || are_shards_open_ != is_open) open_shards(placement, is_open);
    if (has_changed || is_news) find_leaving_keys();
    if (has_seen_store_ && !goes_to_store) follow_into_store();
  }
  continue_handovers();
}

void memory_keys::find_leaving_keys() {
  leaving_.clear();
  shards().for_each([this](const key_shards::access& shard) {
    for (const entry_ptr& key : std::vector(shard->by_use.begin(), shard->by_use.end())) {
      if (owns(key->name)) continue;
      leaving_.insert(key->name);
      advance(key);
    }
  });
}

// If this node is handing over the same key, both would drop it. So it accepts none that is busy.
void memory_keys::adopt(const entry_ptr& key, wire::KeyHandover moved, time_point /*deadline*/,
                        reply_callback done) {
  if (moved.version() < key->version) return done({});
  if (key->is_busy || !owns(key->name)) return done(misrouted("the new owner is not ready"));
  const auto pending = decode_work(moved.timers());
  if (!pending) return done(failure(pending.error()));
  key->state = {.bytes = std::move(*moved.mutable_state()),
                .timers = timers_from_wire(*pending, parts().context)};
  review(*key);
  key->version = moved.version();
  key->may_have_moved = moved.repeated();
  done({});
}

void memory_keys::hand_over(handover_batch batch) {
  auto finish = [this, keys = std::move(batch.keys),
                 bytes = batch.bytes](const wire::Reply& reply) {
    handover_bytes_ -= bytes;
    const std::set<std::string_view> refused(reply.keys().begin(), reply.keys().end());
    bool has_progress = false;
    for (const entry_ptr& key : keys) {
      const auto shard = shards().of(key->name);
      key->is_busy = false;
      if (!reply.error_code().empty() || key->is_dropped || refused.contains(key->name)) {
        advance(key);
        continue;
      }
      parts().context.count(event::key_moved);
      drop(key);
      has_progress = true;
    }
    if (has_progress) continue_handovers();
  };
  const auto max_time = handover_intervals * parts().context.interval +
                        static_cast<std::int64_t>(handover_bytes_) * handover_time_per_byte;
  batch.call.set_service(service());
  batch.call.set_priority(wire::Call::URGENT);
  parts().calls.start({.call = std::move(batch.call),
                       .deadline = parts().context.now + max_time,
                       .done = std::move(finish),
                       .has_one_attempt = true});
}

void memory_keys::add_to_batch(const std::string& name, std::vector<handover_batch>& batches) {
  const auto shard = shards().of(name);
  const entry_ptr key = shard->find(name);
  const provider* successor = key->is_busy || !key->state.bytes ? nullptr : owner(name);
  if (successor == nullptr || (has_seen_store_ && !stores_keys(*successor))) return;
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
  moved.set_timers(encode_work(service(), timers_to_wire(key->state.timers, parts().context)));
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

void memory_keys::continue_handovers() {
  if (parts().directory.own_offer(service()) == nullptr) return;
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
  announce_progress();
}

void memory_keys::announce_progress() {
  service_directory& directory = parts().directory;
  const wire::Offer& offer = *directory.own_offer(service());
  if (offer.empties_memory() && size() == 0)
    return directory.update_own_offer(service(),
                                      [](wire::Offer& own) { own.set_empties_memory(false); });
  if (offer.kind() != wire::Offer::KEYED_IN_MEMORY) return;
  if (has_seen_store_ && size() == 0) return follow_into_store();
  const auto settled = leaving_.empty() ? placement_hash_ : 0;
  if (offer.settled_placement() == settled) return;
  directory.update_own_offer(service(),
                             [&](wire::Offer& own) { own.set_settled_placement(settled); });
}

void memory_keys::follow_into_store() {
  parts().context.log.warn(
      "keys_follow_into_store",
      {{"service", service()},
       {"reason", "other members have recovery = store; to end that, stop all of them at once"}});
  parts().directory.update_own_offer(service(), [this](wire::Offer& own) {
    own.set_kind(wire::Offer::KEYED_IN_STORE);
    own.set_empties_memory(size() > 0);
  });
  find_leaving_keys();
}

}  // namespace troupe::cluster
