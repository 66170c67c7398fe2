#include "actors/cluster/entities/key_handovers.hpp"

#include <algorithm>

#include "actors/cluster/entities/key_rows.hpp"
#include "actors/cluster/entities/timer_encoding.hpp"

namespace troupe::cluster {
namespace {

// Many small keys are on their way at once, or one large one.
constexpr std::size_t max_handover_bytes = 1U << 20U;
constexpr std::size_t max_batch_bytes = 128U << 10U;
constexpr duration handover_time_per_byte = std::chrono::microseconds(1);
constexpr int handover_intervals = 10;

std::size_t max_keys_on_way_to(const provider& successor) {
  return stores_keys(successor) ? 256 : 4096;
}

}  // namespace

void key_handovers::keep_if(const std::function<bool(const std::string&)>& still_leaves) {
  std::erase_if(leaving_, std::not_fn(still_leaves));
}

void key_handovers::reset() {
  leaving_.clear();
  displaced_.clear();
  ++resets_;
}

std::optional<wire::KeyHandover> key_handovers::read(const std::string& key, bool may_leave,
                                                     bool makes_room) {
  std::optional<wire::KeyHandover> moved;
  const auto begin = [&](const key_record& record, key_admission& admission) {
    if (admission.is_on_its_way(key)) return;
    moved.emplace().set_version(admission.first_version(key) + record.version);
    moved->set_repeated(admission.begin_handover(key));
  };
  bool has_ended = false;
  const key_editor copy = [&](const key_record& record) {
    has_ended = !record.bytes;
    if (!record.bytes) return key_edit::remove;
    if (may_leave) memory_->with_admission(std::bind_front(begin, std::cref(record)));
    if (!moved) return key_edit::none;
    moved->set_key(key);
    moved->set_state(*record.bytes);
    moved->set_timers(encode_work(service_, timers_to_wire(record.timers, parts_.context)));
    moved->set_life(record.life);
    memory_->copy_requests(*moved, parts_.context.settings.message_limit_bytes / 4);
    if (!makes_room) return key_edit::none;
    displaced_.try_emplace(key, record);
    return key_edit::remove;
  };
  if (const auto found = displaced_.find(key); found != displaced_.end()) {
    copy(found->second);
  } else {
    memory_->edit_now(key, copy);
  }
  if (has_ended) leaving_.erase(key);
  return moved;
}

void key_handovers::add_to_batch(const std::string& key, bool needs_store,
                                 std::vector<batch>& batches) {
  const provider* const successor = owner_of(key, parts_.directory.find(service_)->owners);
  std::optional<wire::KeyHandover> moved =
      read(key, successor != nullptr && (!needs_store || stores_keys(*successor)),
           successor != nullptr && successor->node->is_self && stores_keys(*successor));
  if (!moved || successor == nullptr) return;
  auto open = std::ranges::find_if(batches, [successor](const batch& each) {
    return each.bytes < max_batch_bytes && each.call.target() == successor->node->name();
  });
  if (open == batches.end()) {
    open = batches.emplace(batches.end());
    open->call.set_target(successor->node->name());
    open->call.set_handover_version(1);  // A member of 0.7.0 knows a handover by this.
  }
  const std::size_t bytes =
      std::max(max_handover_bytes / max_keys_on_way_to(*successor), moved->ByteSizeLong());
  *open->call.add_handovers() = *std::move(moved);
  open->keys.push_back(key);
  open->bytes += bytes;
  bytes_ += bytes;
}

void key_handovers::send_next(bool needs_store) {
  // Waiting for room keeps the batches from getting ever smaller.
  if (bytes_ + max_batch_bytes > max_handover_bytes) return;
  std::vector<batch> batches;
  for (std::size_t turns = std::min(size(), enough_keys); bytes_ < max_handover_bytes && turns > 0;
       --turns) {
    const auto next = leaving_.upper_bound(last_key_);
    last_key_ = next == leaving_.end() ? *leaving_.begin() : *next;
    add_to_batch(last_key_, needs_store, batches);
  }
  for (batch& full : batches) send(std::move(full));
}

void key_handovers::send_first(const std::string& key, bool needs_store) {
  leaving_.insert(key);
  std::vector<batch> batches;
  if (bytes_ < 2 * max_handover_bytes) add_to_batch(key, needs_store, batches);
  for (batch& full : batches) send(std::move(full));
}

void key_handovers::send(batch full) {
  auto done = [this, keys = std::move(full.keys), bytes = full.bytes,
               resets = resets_](const wire::Reply& reply) {
    bytes_ -= bytes;
    if (resets == resets_) finish(keys, reply);
  };
  const duration max_time = handover_intervals * parts_.context.interval +
                            static_cast<std::int64_t>(bytes_) * handover_time_per_byte;
  full.call.set_service(service_);
  full.call.set_priority(wire::Call::URGENT);
  parts_.calls.start({.call = std::move(full.call),
                      .deadline = parts_.context.now + max_time,
                      .done = std::move(done),
                      .has_one_attempt = true});
}

void key_handovers::finish(const std::vector<std::string>& keys, const wire::Reply& reply) {
  const std::set<std::string_view> refused(reply.keys().begin(), reply.keys().end());
  bool has_progress = false;
  for (const std::string& key : keys) {
    const bool has_moved = reply.error_code().empty() && !refused.contains(key);
    if (has_moved) {
      if (displaced_.erase(key) == 0 &&
          !memory_->edit_now(key, [](key_record&) { return key_edit::remove; }))
        memory_->clear(key);
      leaving_.erase(key);
      parts_.context.count(event::key_moved);
      has_progress = true;
    }
    memory_->with_admission(
        [&](key_admission& admission) { admission.end_handover(key, has_moved); });
  }
  if (has_progress) on_progress_();
}

}  // namespace troupe::cluster
