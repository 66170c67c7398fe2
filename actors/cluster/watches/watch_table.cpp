#include "actors/cluster/watches/watch_table.hpp"

#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::cluster {
namespace {

constexpr std::size_t watches_in_slice = 1024;
constexpr std::size_t max_open_watches = 2048;  // in orders that are under way
constexpr std::size_t max_watch_order_bytes = 128U << 10U;
constexpr std::size_t max_adopted_ids = 65'536;
constexpr duration pause_between_watches = std::chrono::microseconds(200);
constexpr duration watch_order_time = std::chrono::seconds(10);
constexpr duration review_period = std::chrono::minutes(1);
// The address of an actor may arrive before the record of its member.
constexpr int intervals_for_offer = 15;

std::uint64_t actor_hash(const std::string& service, const std::string& key) {
  return mix(stable_hash(service), stable_hash(key));
}

end_reason reason_in(const wire::Life::End& end) {
  return static_cast<end_reason>(
      std::min(end.reason(), static_cast<std::uint32_t>(end_reason::absent)));
}

}  // namespace

std::shared_ptr<void> watch_count::add(std::size_t limit) {
  if (value_ >= limit) return nullptr;
  ++value_;
  return {this, [self = shared_from_this()](void* /*own*/) { --self->value_; }};
}

watch_table::watch_id watch_table::id_of(const wire::Watch& record) {
  return {actor_hash(record.service(), record.watched().key()),
          actor_hash(record.watcher().service(), record.watcher().key()), record.id()};
}

watch_table::position watch_table::insert(new_watch added) {
  const watch_id id = id_of(added.record);
  if (added.record.cancels()) cancel(added.record);
  return watches_.try_emplace(id, held_watch{std::move(added), parts_.context.now}).first;
}

void watch_table::cancel(const wire::Watch& record) {
  const auto [watched, watcher, own] = id_of(record);
  watches_.erase(watches_.lower_bound({watched, watcher, 0}),
                 watches_.upper_bound({watched, watcher, UINT64_MAX}));
}

void watch_table::add(new_watch added) {
  added.record.set_id(parts_.context.random());
  const position watch = insert(std::move(added));
  has_leaving_ = true;
  pass_is_clean_ = false;
  std::list<order_draft> drafts;
  if (open_questions_ + open_adoptions_ < max_open_watches) visit(watch, drafts);
  for (order_draft& draft : drafts) send(std::move(draft));
  notices_.advance();
  retry();
}

wire::Reply watch_table::adopt(const wire::Order& order) {
  const auto arriving = static_cast<std::size_t>(order.watches_size());
  if (parts_.context.services.actors() == nullptr ||
      count->value() + arriving > 2 * watch_count::max_watches)
    return rejected({errc::overloaded, "this member has as many watches as it may"});
  if (parts_.members.self().has_left()) return misrouted("this member has left");
  for (const wire::Watch& record : order.watches()) {
    if (!adopted_.insert(record.id()).second) continue;
    adoption_order_.push_back(record.id());
    new_watch arrived{.record = record, .counted = count->add(SIZE_MAX)};
    arrived.record.set_id(parts_.context.random());  // If it comes back, that is no repetition.
    insert(std::move(arrived));
  }
  for (; adoption_order_.size() > max_adopted_ids; adoption_order_.pop_front())
    adopted_.erase(adoption_order_.front());
  has_leaving_ = true;
  pass_is_clean_ = false;
  next_pass_ = parts_.context.now;
  due_ = std::min(due_, next_pass_);
  return {};
}

void watch_table::receive(const wire::Ends& ends) {
  for (const wire::Life& ended : ends.lives()) {
    const std::uint64_t watched = actor_hash(ends.service(), ended.key());
    for (auto next = watches_.lower_bound({watched, 0, 0});
         next != watches_.end() && std::get<0>(next->first) == watched;) {
      const position watch = next++;
      if (ended.life() != 0 && watch->second.record.watched().life() == ended.life())
        receive_life(watch, ended);
    }
  }
  notices_.advance();
}

void watch_table::review() {
  ++round_;
  next_round_ = parts_.context.now + review_period;
  if (watches_.empty()) return;
  has_leaving_ = true;
  pass_is_clean_ = false;
  next_pass_ = parts_.context.now;
  due_ = std::min(due_, next_pass_);
}

void watch_table::tick() {
  if (parts_.context.now >= next_round_) review();
}

void watch_table::retry() {
  next_pass_ = std::min(next_pass_, parts_.context.now + parts_.context.interval / 2);
  due_ = std::min(due_, next_pass_);
}

void watch_table::wake() {
  const time_point now = parts_.context.now;
  if (!cursor_ && now >= next_pass_) {
    cursor_.emplace();
    next_pass_ = time_point::max();
    pass_is_clean_ = true;
  }
  due_ = cursor_ ? now + pause_between_watches : next_pass_;
  if (!cursor_) return;
  if (open_questions_ + open_adoptions_ >= 2 * max_open_watches) {
    due_ = now + 10 * pause_between_watches;
    return;
  }
  std::list<order_draft> drafts;
  auto next = watches_.lower_bound(*cursor_);
  for (std::size_t visits = 0; next != watches_.end() && visits < watches_in_slice; ++visits)
    visit(next++, drafts);
  cursor_ = next == watches_.end() ? std::nullopt : std::optional(next->first);
  if (!cursor_ && pass_is_clean_) has_leaving_ = false;
  for (order_draft& draft : drafts) send(std::move(draft));
  notices_.advance();
}

// Null if the watch is at home, or if its home is of an older release.
const provider* watch_table::other_home(const held_watch& watch) const {
  const wire::Call& watcher = watch.record.watcher();
  if (watch.local || watcher.key().empty() || !watcher.target().empty()) return nullptr;
  const service_placement* const placement = parts_.directory.find(watcher.service());
  const provider* const home =
      placement == nullptr ? nullptr : owner_of(watcher.key(), placement->owners);
  return home != nullptr && !home->node->is_self && home->offer->knows_send_batches() ? home
                                                                                      : nullptr;
}

// A named key may begin again, so its watches stay until their room is needed.
bool watch_table::has_lost_watcher(const held_watch& watch) const {
  if (watch.local) return watch.local->has_cancelled();
  if (count->value() < watch_count::max_watches / 2) return false;
  memory_keys* const keys = incoming_.keys_in_memory(watch.record.watcher().service());
  return keys != nullptr && keys->lacks(watch.record.watcher().key());
}

const provider* watch_table::owner_of_watched(const wire::Watch& record) const {
  const service_placement* const placement = parts_.directory.find(record.service());
  if (placement == nullptr) return nullptr;
  if (record.member().empty()) return owner_of(record.watched().key(), placement->owners);
  const auto found = std::ranges::find(placement->providers, record.member(),
                                       [](const provider& each) { return each.node->name(); });
  return found == placement->providers.end() ? nullptr : &*found;
}

// A new watch asks before it leaves, and alone, so that it follows the sends of its node to the actor.
void watch_table::visit(position watch, std::list<order_draft>& drafts) {
  held_watch& held = watch->second;
  const wire::Watch& record = held.record;
  const bool is_new = record.watched().life() == 0 && !record.cancels();
  const auto order_for = [&](wire::Order::Kind kind, const std::string& service,
                             const provider& target) -> wire::Order& {
    auto draft = std::ranges::find_if(drafts, [&](const order_draft& open) {
      const wire::Call& call = open.call;
      return call.order().kind() == kind && call.target() == target.node->name() &&
             call.service() == service && call.key().empty() &&
             std::ssize(open.ids) < watched_lives::max_lives_in_order &&
             (kind == wire::Order::CHECK_LIVES ||
              (open.ids.size() + 1) * record.ByteSizeLong() <= max_watch_order_bytes);
    });
    if (draft == drafts.end()) {
      draft = drafts.insert(drafts.end(), {order_call(kind, service)});
      draft->call.set_target(target.node->name());
    }
    draft->ids.push_back(watch->first);
    held.is_asking = true;
    return *draft->call.mutable_order();
  };
  const provider* const home = other_home(held);
  if (home != nullptr) pass_is_clean_ = false;
  if (held.is_asking) return retry();
  if (home != nullptr && (!is_new || parts_.members.self().record.draining())) {
    held.is_leaving = true;
    *order_for(wire::Order::ADOPT_WATCHES, record.watcher().service(), *home).add_watches() =
        record;
    return;
  }
  held.is_leaving = false;
  if (record.cancels() || has_lost_watcher(held)) return void(watches_.erase(watch));
  if (held.reviewed == round_) return;
  const provider* const owner = owner_of_watched(record);
  if (owner == nullptr || !can_be_watched(*owner->offer)) return miss_owner(watch);
  if (!owner->offer->knows_send_batches()) return;  // Its upgrade brings the next review.
  if (!is_new) {
    *order_for(wire::Order::CHECK_LIVES, record.service(), *owner).add_lives() = record.watched();
    return;
  }
  wire::Call call = order_call(wire::Order::CHECK_LIVES, record.service(), record.watched().key());
  call.set_target(record.member());
  call.set_to_spawned(!record.member().empty());
  *call.mutable_order()->add_lives() = record.watched();
  held.is_asking = true;
  drafts.push_back({std::move(call), {watch->first}});
}

void watch_table::miss_owner(position watch) {
  const wire::Watch& record = watch->second.record;
  const cluster_context& context = parts_.context;
  if (!parts_.members.self().is_up()) return retry();
  const service_placement* const placement = parts_.directory.find(record.service());
  if (placement != nullptr && record.member().empty() &&
      std::ranges::none_of(
          placement->providers, can_be_watched,
          [](const provider& each) -> auto& { return *each.offer; })) {
    context.services.actors()->count_losses(
        record.watcher().service(),
        {errc::bad_input,
         concat({"'", record.service(), "' has no keys in memory, so a watch of it has ended"})},
        1);
    return void(watches_.erase(watch));
  }
  const member* const former = parts_.members.table().find(record.member());
  if (record.watched().life() != 0 || (former != nullptr && former->is_gone()))
    return notify(watch, end_reason::node_gone);
  if (context.now - watch->second.added < intervals_for_offer * context.interval) return retry();
  notify(
      watch, end_reason::absent,
      {errc::unavailable, concat({"no member runs the service '", record.service(), "' for it"})});
}

void watch_table::send(order_draft draft) {
  const bool is_adoption = draft.call.order().kind() == wire::Order::ADOPT_WATCHES;
  (is_adoption ? open_adoptions_ : open_questions_) += draft.ids.size();
  const bool is_alone = !draft.call.key().empty();
  auto done = [this, is_adoption, ids = std::move(draft.ids), round = round_](wire::Reply&& reply) {
    if (is_adoption) return end_adoption(ids, reply);
    open_questions_ -= ids.size();
    for (std::size_t index = 0; index < ids.size(); ++index) {
      const position watch = watches_.find(ids[index]);
      if (watch == watches_.end()) continue;
      watch->second.is_asking = false;
      if (std::cmp_not_equal(reply.lives_size(), ids.size())) {
        retry();
        continue;
      }
      const wire::Life& answer = reply.lives(static_cast<int>(index));
      if (answer.is_alive()) watch->second.reviewed = round;
      receive_life(watch, answer);
    }
    notices_.advance();
  };
  start_({.call = std::move(draft.call),
          .deadline = parts_.context.now + watch_order_time,
          .done = std::move(done),
          .has_one_attempt = !is_alone});
}

// An end may still be on its way from the actor to the links of its node, so a life is missed twice.
void watch_table::receive_life(position watch, const wire::Life& answer) {
  held_watch& held = watch->second;
  const time_point now = parts_.context.now;
  if (answer.is_alive()) {
    held.missed.reset();
    held.record.mutable_watched()->set_life(answer.life());
    held.record.mutable_watched()->set_may_begin(false);
    return;
  }
  if (answer.is_unknown() || held.is_leaving) {
    held.reviewed = 0;
    return retry();
  }
  if (answer.has_end())
    return notify(watch, reason_in(answer.end()), error_in(answer.end().problem()));
  if (held.record.watched().life() == 0) return notify(watch, end_reason::absent);
  if (!held.missed) held.missed = now;
  now - *held.missed < parts_.context.interval / 2 ? retry() : notify(watch, end_reason::node_gone);
}

void watch_table::end_adoption(const std::vector<watch_id>& ids, const wire::Reply& reply) {
  open_adoptions_ -= ids.size();
  for (const watch_id& id : ids) {
    const position watch = watches_.find(id);
    if (watch == watches_.end()) continue;
    watch->second.is_asking = false;
    if (reply.error_code().empty()) watches_.erase(watch);
  }
  retry();
}

void watch_table::notify(position watch, end_reason reason, error problem) {
  held_watch& held = watch->second;
  const actor_down down{held.record.watched().key(), reason, std::move(problem)};
  held.local ? held.local->notify(down) : notices_.add(held.record, down, std::move(held.counted));
  watches_.erase(watch);
}

}  // namespace troupe::cluster
