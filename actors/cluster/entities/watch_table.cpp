#include "actors/cluster/entities/watch_table.hpp"

#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::cluster {
namespace {

constexpr std::size_t watches_in_slice = 1024;
constexpr std::size_t max_open_watches = 2048;   // in orders that are under way
constexpr std::size_t max_local_notices = 1024;  // Each is a job for the threads of all actors.
constexpr std::size_t max_watch_order_bytes = 128U << 10U;
constexpr std::size_t max_adopted_ids = 65'536;
constexpr duration pause_between_watches = std::chrono::microseconds(200);
constexpr duration watch_order_time = std::chrono::seconds(10);
constexpr duration review_period = std::chrono::minutes(1);
// The address of an actor may arrive before the record of its member.
constexpr int intervals_for_offer = 15;

// It equals `send_order::receiver_hash`.
std::uint64_t actor_hash(const std::string& service, const std::string& key) {
  return mix(stable_hash(service), stable_hash(key));
}

end_reason reason_in(const wire::Life::End& end) {
  return static_cast<end_reason>(
      std::min(end.reason(), static_cast<std::uint32_t>(end_reason::absent)));
}

}  // namespace

watch_table::watch_id watch_table::id_of(const wire::Watch& record) {
  return {actor_hash(record.service(), record.watched().key()),
          actor_hash(record.watcher().service(), record.watcher().key()), record.id()};
}

watch_table::position watch_table::insert(new_watch added) {
  const watch_id id = id_of(added.record);
  const watch_id last{std::get<0>(id), std::get<1>(id), UINT64_MAX};
  for (auto next = watches_.lower_bound(id);
       added.record.cancels() && next != watches_.end() && next->first <= last;)
    erase(next++);
  const auto watch =
      watches_.try_emplace(id, held_watch{std::move(added), parts_.context.now}).first;
  if (other_home(watch->second) != nullptr) leaving_.insert(id);
  if (!leaving_.contains(id)) record_cancellation(watch->second);
  return watch;
}

bool watch_table::restore(wire::Watch record) {
  if (const auto known = watches_.find(id_of(record)); known != watches_.end()) {
    known->second.record.set_recorded(true);
    return true;
  }
  if (actors().watches() >= 2 * max_watches) return false;
  visit_after(insert({.record = std::move(record), .counted = actors().count_watch()}), {});
  return true;
}

bool watch_table::is_recorded(held_watch& watch) {
  if (watch.change && watch.change->recorded()) {
    watch.record.set_recorded(true);
    watch.change.reset();
  }
  return watch.record.recorded();
}

// Without its life, a watch that is restored would take the next actor of that name for its own.
void watch_table::record_life(held_watch& watch) {
  if (is_recorded(watch)) {
    if (stored_keys* const keys = incoming_.keys_in_store(watch.record.watcher().service()))
      keys->update_watch(watch.record);
  } else if (watch.change) {
    *watch.change->mutable_watched() = watch.record.watched();
  }
}

void watch_table::remove_rows(const wire::Watch& record) {
  const std::string& service = record.watcher().service();
  stored_keys* const keys = incoming_.keys_in_store(service);
  if (keys == nullptr || record.watcher().key().empty()) return;
  keys->remove_watches(record, [this, service](const wire::Reply& reply) {
    if (const error problem = error_in(reply)) actors().count_losses(service, problem, 1);
  });
}

// For one that has reached its home. Others than the watcher may cancel its watches.
void watch_table::record_cancellation(held_watch& watch) {
  if (!watch.record.cancels() || is_recorded(watch)) return;
  watch.record.set_recorded(true);
  remove_rows(watch.record);
}

void watch_table::erase(position watch) {
  leaving_.erase(watch->first);
  watches_.erase(watch);
}

void watch_table::add(new_watch added) {
  if (!added.change) added.record.set_id(added.record.cancels() ? 0 : parts_.context.random() | 1U);
  const std::shared_ptr<void> order_mark = std::move(added.order_mark);
  const auto watch = insert(std::move(added));
  if (const wire::Life& watched = watch->second.record.watched(); watched.has_end()) {
    receive_life(watch, watched);
    return notices_.advance();
  }
  if (watch->second.record.watched().life() != 0) record_life(watch->second);
  if (open_watches_ >= max_open_watches) return retry(watch);
  std::list<order_draft> drafts;
  visit(watch, drafts);
  send_all(drafts, order_mark);
}

wire::Reply watch_table::adopt(const wire::Order& order) {
  const auto arriving = static_cast<std::size_t>(order.watches_size());
  if (parts_.context.services.actors() == nullptr ||
      actors().watches() + arriving > 2 * max_watches)
    return rejected({errc::overloaded, "this member has as many watches as it may"});
  if (parts_.members.self().has_left()) return misrouted("this member has left");
  for (const wire::Watch& record : order.watches()) {
    if (!adopted_.insert(record.journey()).second) continue;
    adoption_order_.push_back(record.journey());
    new_watch arrived{.record = record, .counted = actors().count_watch()};
    arrived.record.clear_journey();
    retry(insert(std::move(arrived)));
  }
  for (; adoption_order_.size() > max_adopted_ids; adoption_order_.pop_front())
    adopted_.erase(adoption_order_.front());
  return {};
}

void watch_table::receive(const wire::Ends& ends) {
  for (const wire::Life& ended : ends.lives()) {
    const std::uint64_t watched = actor_hash(ends.service(), ended.key());
    for (auto next = watches_.lower_bound({watched, 0, 0});
         next != watches_.end() && std::get<0>(next->first) == watched;) {
      const auto watch = next++;
      if (ended.life() != 0 && watch->second.record.watched().life() == ended.life())
        receive_life(watch, ended);
    }
  }
  notices_.advance();
}

void watch_table::review() {
  ++round_;
  next_round_ = parts_.context.now + review_period;
  if (parts_.members.self().has_left()) count_abandoned();
  if (watches_.empty()) return;
  needs_pass_ = true;
  due_ = parts_.context.now;
}

// Their watchers live on, but this node had too little time to pass them on.
void watch_table::count_abandoned() {
  for (auto next = watches_.begin(); next != watches_.end();) {
    const auto watch = next++;
    const wire::Call& watcher = watch->second.record.watcher();
    const service_placement* const placement = parts_.directory.find(watcher.service());
    if (watch->second.local) continue;
    if (placement != nullptr && !placement->owners.empty() && !watch->second.record.cancels() &&
        !is_recorded(watch->second)) {
      actors().count_losses(watcher.service(),
                            {errc::stopping, "a watch has ended with the node that had it"}, 1);
    }
    erase(watch);
  }
}

void watch_table::tick() {
  if (parts_.context.now >= next_round_) review();
  search_.tick();
  notices_.advance();
}

void watch_table::retry(position watch) {
  if (std::exchange(watch->second.awaits_retry, true)) return;
  visit_after(watch, parts_.context.interval / 2);
}

void watch_table::visit_after(position watch, duration pause) {
  const time_point due = parts_.context.now + pause;
  retries_.emplace(due, watch->first);
  due_ = std::min(due_, due);
}

std::size_t watch_table::continue_pass(std::list<order_draft>& drafts) {
  if (!cursor_ && std::exchange(needs_pass_, false)) cursor_.emplace();
  if (!cursor_) return 0;
  std::size_t visits = 0;
  auto next = watches_.lower_bound(*cursor_);
  for (; next != watches_.end() && visits < watches_in_slice; ++visits) visit(next++, drafts);
  cursor_ = next == watches_.end() ? std::nullopt : std::optional(next->first);
  return visits;
}

void watch_table::wake() {
  const time_point now = parts_.context.now;
  if (notices_.is_held()) {
    due_ = now + parts_.context.interval / 2;
    return;
  }
  if (open_watches_ >= 2 * max_open_watches || actors().notices() >= max_local_notices) {
    due_ = now + 10 * pause_between_watches;
    return;
  }
  std::list<order_draft> drafts;
  std::size_t visits = continue_pass(drafts);
  for (; !retries_.empty() && retries_.begin()->first <= now && visits < watches_in_slice;
       ++visits) {
    const auto watch = watches_.find(retries_.extract(retries_.begin()).value().second);
    if (watch == watches_.end()) continue;
    watch->second.awaits_retry = false;
    visit(watch, drafts);
  }
  send_all(drafts);
  const time_point next_retry = retries_.empty() ? time_point::max() : retries_.begin()->first;
  due_ = std::max(now + pause_between_watches, cursor_ || needs_pass_ ? now : next_retry);
}

// Null if the watch is at home.
const provider* watch_table::other_home(const held_watch& watch) const {
  const wire::Call& watcher = watch.record.watcher();
  if (watch.local || watcher.key().empty() || !watcher.target().empty()) return nullptr;
  const service_placement* const placement = parts_.directory.find(watcher.service());
  const provider* const home =
      placement == nullptr ? nullptr : owner_of(watcher.key(), placement->owners);
  return home != nullptr && !home->node->is_self ? home : nullptr;
}

// A named key may begin again, so its watches stay until their room is needed.
bool watch_table::has_lost_watcher(const held_watch& watch) const {
  if (watch.local) return watch.local->has_cancelled();
  if (actors().watches() < max_watches / 2) return false;
  memory_keys* const keys = incoming_.keys_in_memory(watch.record.watcher().service());
  return keys != nullptr && keys->lacks(watch.record.watcher().key());
}

const provider* watch_table::owner_of_watched(const wire::Watch& record) const {
  const service_placement* const placement = parts_.directory.find(record.service());
  if (placement == nullptr) return nullptr;
  if (record.member().empty()) return owner_of(record.watched().key(), placement->owners);
  const auto found = std::ranges::find(placement->providers, record.member(),
                                       [](const provider& each) { return each.node->name(); });
  const bool has_spawned =
      found != placement->providers.end() && found->offer->kind() == wire::Offer::SPAWNED;
  return has_spawned ? &*found : nullptr;
}

wire::Order& watch_table::order_for(position watch, wire::Order::Kind kind, const provider& target,
                                    std::list<order_draft>& drafts) {
  const std::string& service = target.offer->service();
  const std::size_t bytes =
      kind == wire::Order::CHECK_LIVES ? 0 : watch->second.record.ByteSizeLong();
  auto draft = std::ranges::find_if(drafts, [&](const order_draft& open) {
    const wire::Call& call = open.call;
    return call.order().kind() == kind && call.target() == target.node->name() &&
           call.service() == service && call.key().empty() &&
           std::ssize(open.ids) < watched_lives::max_lives_in_order &&
           open.bytes + bytes <= max_watch_order_bytes;
  });
  if (draft == drafts.end()) {
    draft = drafts.insert(drafts.end(), {order_call(kind, service)});
    draft->call.set_target(target.node->name());
  }
  draft->ids.push_back(watch->first);
  draft->bytes += bytes;
  watch->second.is_asking = true;
  return *draft->call.mutable_order();
}

// A new watch asks before it leaves.
void watch_table::visit(position watch, std::list<order_draft>& drafts) {
  held_watch& held = watch->second;
  wire::Watch& record = held.record;
  const provider* const home = other_home(held);
  if (home != nullptr) leaving_.insert(watch->first);
  if (held.is_asking) return retry(watch);
  if (held.ended) return check_sends(watch, drafts);
  const bool is_new = record.watched().life() == 0 && !record.cancels();
  if (home != nullptr && (!is_new || parts_.members.self().record.draining()))
    return pass_on(watch, *home, drafts);
  if (home == nullptr) leaving_.erase(watch->first);
  record.clear_journey();
  record_cancellation(held);
  if (record.cancels() || has_lost_watcher(held)) return erase(watch);
  if (held.reviewed != round_) check(watch, drafts);
}

// No watch leaves before an earlier cancellation, which would end it at its home.
void watch_table::pass_on(position watch, const provider& home, std::list<order_draft>& drafts) {
  wire::Watch& record = watch->second.record;
  const auto& [watched, watcher, own] = watch->first;
  if (own != 0 && watches_.contains({watched, watcher, 0})) return retry(watch);
  record.set_recorded(is_recorded(watch->second));
  if (record.journey() == 0) record.set_journey(parts_.context.random() | 1U);
  *order_for(watch, wire::Order::ADOPT_WATCHES, home, drafts).add_watches() = record;
}

// A new watch asks alone, so that it follows the sends of its node to the actor.
void watch_table::check(position watch, std::list<order_draft>& drafts) {
  const wire::Watch& record = watch->second.record;
  const provider* const owner = owner_of_watched(record);
  if (owner == nullptr || !can_be_watched(*owner->offer)) return miss_owner(watch);
  if (record.watched().life() != 0) {
    *order_for(watch, wire::Order::CHECK_LIVES, *owner, drafts).add_lives() = record.watched();
    return;
  }
  wire::Call call = order_call(wire::Order::CHECK_LIVES, record.service(), record.watched().key());
  call.set_target(record.member());
  call.set_to_spawned(!record.member().empty());
  *call.mutable_order()->add_lives() = record.watched();
  watch->second.is_asking = true;
  drafts.push_back({std::move(call), {watch->first}});
}

void watch_table::miss_owner(position watch) {
  const wire::Watch& record = watch->second.record;
  const cluster_context& context = parts_.context;
  if (!parts_.members.self().is_up()) return retry(watch);
  const service_placement* const placement = parts_.directory.find(record.service());
  if (placement != nullptr && record.member().empty() &&
      std::ranges::none_of(placement->providers, can_be_watched,
                           [](const provider& each) -> auto& { return *each.offer; })) {
    actors().count_losses(
        record.watcher().service(),
        {errc::bad_input,
         concat({"'", record.service(), "' has no keys in memory, so a watch of it has ended"})},
        1);
    if (is_recorded(watch->second)) remove_rows(record);
    return erase(watch);
  }
  const member* const former = parts_.members.table().find(record.member());
  if (record.watched().life() != 0 || (former != nullptr && former->is_gone()))
    return notify(watch, end_reason::node_gone);
  if (context.now - watch->second.added < intervals_for_offer * context.interval)
    return retry(watch);
  notify(
      watch, end_reason::absent,
      {errc::unavailable, concat({"no member runs the service '", record.service(), "' for it"})});
}

void watch_table::send_all(std::list<order_draft>& drafts,
                           const std::shared_ptr<void>& order_mark) {
  for (order_draft& draft : drafts) {
    open_watches_ += draft.ids.size();
    auto done = [this, kind = draft.call.order().kind(), ids = std::move(draft.ids),
                 round = round_](const wire::Reply& reply) {
      open_watches_ -= ids.size();
      if (kind == wire::Order::ADOPT_WATCHES) return end_adoption(ids, reply);
      receive_lives(ids, round, reply);
    };
    const bool is_alone = !draft.call.key().empty();
    start_({.call = std::move(draft.call),
            .deadline = parts_.context.now + watch_order_time,
            .done = std::move(done),
            .has_one_attempt = !is_alone,
            .order_mark = order_mark});
  }
  notices_.advance();
}

void watch_table::receive_lives(const std::vector<watch_id>& ids, std::uint64_t round,
                                const wire::Reply& reply) {
  const bool is_complete = std::cmp_equal(reply.lives_size(), ids.size());
  for (std::size_t index = 0; index < ids.size(); ++index) {
    const auto watch = watches_.find(ids[index]);
    if (watch == watches_.end()) continue;
    watch->second.is_asking = false;
    if (!is_complete || leaving_.contains(watch->first)) retry(watch);
    if (!is_complete) continue;
    const wire::Life& found = reply.lives(static_cast<int>(index));
    if (found.is_alive()) watch->second.reviewed = round;
    receive_life(watch, found);
  }
  notices_.advance();
}

// An end may still be on its way from the actor to the links of its node, so a life is missed twice.
// A watch on a journey may be at its new home already.
void watch_table::receive_life(position watch, const wire::Life& found) {
  held_watch& held = watch->second;
  const time_point now = parts_.context.now;
  if (held.ended) return receive_sends(watch, found.sends_have_ended());
  if (found.is_alive()) {
    held.missed.reset();
    const bool is_first = held.record.watched().life() == 0;
    held.record.mutable_watched()->set_life(found.life());
    held.record.mutable_watched()->set_may_begin(false);
    if (is_first) record_life(held);
    return;
  }
  if (found.is_unknown() || held.record.journey() != 0) {
    held.reviewed = 0;
    return retry(watch);
  }
  if (found.has_end()) return receive_end(watch, found, reason_in(found.end()));
  if (held.record.watched().life() == 0) return receive_end(watch, found, end_reason::absent);
  if (!held.missed) held.missed = now;
  if (now - *held.missed < parts_.context.interval / 2) return retry(watch);
  receive_end(watch, found, end_reason::node_gone);
}

void watch_table::receive_end(position watch, const wire::Life& found, end_reason reason) {
  error problem = error_in(found.end().problem());
  if (!found.has_open_sends()) return notify(watch, reason, std::move(problem));
  watch->second.ended = std::make_unique<known_end>(known_end{.reason = reason,
                                                              .problem = std::move(problem),
                                                              .sends = found.open_sends(),
                                                              .since = parts_.context.now});
  watch->second.ended->sends.set_receiver(std::get<1>(watch->first));
  visit_after(watch, duration{0});
}

// The sends of a node that is gone are lost.
void watch_table::check_sends(position watch, std::list<order_draft>& drafts) {
  const wire::Life::OpenSends& sends = watch->second.ended->sends;
  const service_placement* const placement = parts_.directory.find(watch->second.record.service());
  if (placement == nullptr) return receive_sends(watch, true);
  const auto sender = std::ranges::find_if(placement->providers, [&](const provider& each) {
    return each.node->record.node_id() == sends.node_id() && can_be_watched(*each.offer);
  });
  if (sender == placement->providers.end()) return receive_sends(watch, true);
  *order_for(watch, wire::Order::CHECK_LIVES, *sender, drafts).add_lives()->mutable_open_sends() =
      sends;
}

// The pauses grow with the wait, so that the notice is late by no more than a part of it.
void watch_table::receive_sends(position watch, bool have_ended) {
  const known_end& end = *watch->second.ended;
  if (have_ended) return notify(watch, end.reason, end.problem);
  visit_after(watch, std::min((parts_.context.now - end.since) / 4, parts_.context.interval / 2));
}

void watch_table::end_adoption(const std::vector<watch_id>& ids, const wire::Reply& reply) {
  for (const watch_id& id : ids) {
    const auto watch = watches_.find(id);
    if (watch == watches_.end()) continue;
    watch->second.is_asking = false;
    if (reply.error_code().empty()) {
      erase(watch);
    } else {
      retry(watch);
    }
  }
}

void watch_table::notify(position watch, end_reason reason, error problem) {
  held_watch& held = watch->second;
  const actor_down down{held.record.watched().key(), reason, std::move(problem)};
  if (held.local) {
    held.local->notify(down, actors().count_notice());
  } else {
    const bool may_have_row = is_recorded(held) || held.change != nullptr;
    notices_.add(held.record, down, std::move(held.counted), may_have_row);
  }
  erase(watch);
}

}  // namespace troupe::cluster
