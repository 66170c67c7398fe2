// The part of `key_table` that runs the timers of its keys.

#include <troupe/resilience/retry_backoff.hpp>

#include <algorithm>
#include <utility>

#include "actors/cluster/key_lease.hpp"
#include "actors/cluster/key_table.hpp"

namespace troupe::cluster {

namespace {

constexpr duration timer_time = std::chrono::seconds(10);  // the deadline of a timer's request
constexpr duration max_timer_pause = std::chrono::minutes(1);
// A former owner may set a timer after the search that follows a change of the owners.
constexpr duration search_period = std::chrono::seconds(30);
// Timers leave half of a group commit to calls. Those that take long stop counting, so that others can begin.
constexpr std::size_t max_open_timers = 32;
constexpr duration timer_count_period = std::chrono::seconds(1);

}  // namespace

void key_table::schedule_timers(const entry& key) {
  if (key.awaits_timer || (is_stored_ && !key.claim)) return;
  const time_point outbox_due =
      key.claim ? key.claim->outbox.next_due(parts_.context.now) : time_point::max();
  timers_.set(key.name, std::min(first_due(key.state.timers), outbox_due));
}

void key_table::tick_timers() {
  const time_point now = parts_.context.now;
  if (is_stored_ && has_timers() && now >= next_search_) find_stored_timers("", placement_hash_);
  if (now - timers_counted_since_ >= timer_count_period) {
    timers_counted_since_ = now;
    open_timers_ = 0;
  }
  timers_due_until_ = now - duration(1);  // What is set from now on waits for the next tick.
  continue_timers();
}

void key_table::continue_timers() {
  while (open_timers_ < max_open_timers) {
    const auto name = timers_.next(timers_due_until_);
    if (!name) return;
    run_timer(*name);
  }
}

// Earlier requests may have cancelled or moved the timer.
bool key_table::take_due_timer(entry& key, key_state& state, wire::Call& call) const {
  const auto first = std::ranges::min_element(state.timers, {},
                                              [](const auto& named) { return named.second.due; });
  if (first == state.timers.end() || first->second.due > parts_.context.now) return false;
  // If it fails, the other timers have their turn first.
  detail::key_timer& kept = key.state.timers.at(first->first);
  kept.due = parts_.context.now +
             resilience::exponential_backoff(timer_pause, max_timer_pause, ++kept.attempts);
  call.set_payload(std::move(first->second.request));
  state.timers.erase(first);
  return true;
}

void key_table::run_timer(const std::string& name) {
  const auto now = parts_.context.now;
  const auto* offer = parts_.directory.own_offer(service_);
  const auto shard = shards_->of(name);
  if (offer == nullptr || (!shard->find(name) && (!is_stored_ || !owns(name)))) return;
  const entry_ptr key = use(name);
  if (!key) return timers_.set(name, now + timer_pause);
  send_outbox(key);
  if (std::exchange(key->awaits_timer, true)) return;
  ++open_timers_;
  // The key owns this request, so a strong pointer would leak both if the table ends first.
  const auto done = [this, weak_key = std::weak_ptr(key),
                     period = timers_counted_since_](const wire::Reply& reply) {
    open_timers_ -= static_cast<std::size_t>(period == timers_counted_since_);
    const entry_ptr timed = weak_key.lock();
    if (!timed) return;
    timed->awaits_timer = false;
    const error problem = error_in(reply);
    if (!problem && !timed->is_dropped) return schedule_timers(*timed);
    if (problem && !reply.misrouted())
      parts_.context.log.warn("key_timer_failed",
                              {{"service", service_}, {"reason", problem.text}});
    timers_.set(timed->name, parts_.context.now + timer_pause);
  };
  wire::Call call;
  call.set_service(service_);
  call.set_signature(offer->signature());
  call.set_key(name);
  key->waiting.push_back(
      {.call = std::move(call), .deadline = now + timer_time, .done = done, .is_timer = true});
  advance(key);
}

// A key is claimed when its time has come. If that is too early, it learns the right one.
void key_table::find_stored_timers(const std::string& after, std::uint64_t placement) {
  next_search_ = time_point::max();
  const auto found = [this, placement](const result<store_response>& response) {
    const auto now = parts_.context.now;
    next_search_ = now + (response && placement == placement_hash_ ? search_period : timer_pause);
    if (!response || response->timers.empty()) return;
    for (const auto& row : response->timers) {
      const std::string name = key_of(service_, row.at(0));
      if (!owns(name)) continue;
      const auto timers = decode_timers(row.at(1), parts_.context);
      const bool can_wait = timers && key_outbox(row.at(1), 0).is_idle();
      timers_.bring_forward(name, can_wait ? first_due(*timers) : now);
    }
    find_stored_timers(response->timers.back().at(0), placement);
  };
  parts_.context.store.execute(
      {.kind = store_request::action::find_timers, .lease = lease_of(service_, ""), .value = after},
      found);
}

}  // namespace troupe::cluster
