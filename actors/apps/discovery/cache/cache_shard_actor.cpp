#include "actors/apps/discovery/cache/cache_shard_actor.hpp"

#include <algorithm>
#include <utility>

namespace troupe::cache {

namespace {
// Time between two updates of the metrics, which are read once a second.
constexpr duration flush_period = std::chrono::milliseconds(100);
// Precision of the timeouts of waiting requests.
constexpr duration min_tick = std::chrono::milliseconds(1);

cache_response to_response(result_cache::hit&& found) {
  return {.result = std::move(found.result),
          .error = std::move(found.error),
          .age = found.age,
          .stale = found.stale,
          .ticket = 0};
}

}  // namespace

cache_shard_state::cache_shard_state(handle::pointer self, dependencies deps)
    : self_(self), deps_(std::move(deps)), rng_(deps_.seed), flights_(deps_.flight) {
  self_->set_down_handler([this](const caf::down_msg& message) { caller_gone(message); });
}

cache_shard_state::~cache_shard_state() { deps_.metrics->update(deps_.cache->count(), 0); }

caf::result<cache_response> cache_shard_state::look_up(const cache_lookup& lookup) {
  const auto now = deps_.time.now(self_);
  auto found = deps_.cache->find(lookup.key, now, lookup.accept_stale_up_to);
  const bool ask_store = deps_.store_first && store_ && lookup.wait_until > now;
  if (!found || (ask_store && found->result)) return handle_miss(lookup, now);
  auto response = to_response(*std::move(found));
  // One of the requesters that get a stale result also gets a ticket and computes it anew. Nobody
  // waits for that.
  if (!response.stale) return response;
  if (const auto ticket = flights_.lead(lookup.key, lookup.deadline, now, watch_sender())) {
    response.ticket = *ticket;
    deps_.metrics->revalidated();
    arm(now);
  }
  return response;
}

caf::result<cache_response> cache_shard_state::handle_miss(const cache_lookup& lookup,
                                                           time_point now) {
  cache_response miss;
  if (lookup.wait_until <= now) return miss;
  if (lookup.last_resort_up_to > duration{0}) {
    if (auto old = deps_.cache->find_stale(lookup.key, now, lookup.last_resort_up_to)) {
      miss.last_resort = std::move(old->result);
      miss.last_resort_age = old->age;
    }
  }
  const auto caller = watch_sender();
  const auto ticket = flights_.lead(lookup.key, lookup.deadline, now, caller);
  if (ticket && !store_) {
    arm(now);
    miss.ticket = *ticket;
    return miss;
  }
  auto promise = self_->make_response_promise<cache_response>();
  const auto due = std::min(lookup.wait_until, lookup.deadline);
  if (ticket) {
    fetch(lookup, lookups_.add({promise, fetching{*ticket}, std::move(miss), now},
                               std::min(due, now + deps_.store_timeout)));
  } else {
    const auto id = lookups_.add({promise, following{lookup.key}, std::move(miss), now}, due);
    if (flights_.follow(lookup.key, id, lookup.deadline, caller)) {
      deps_.metrics->followed();
    } else {
      answer_miss(id, 0);
    }
  }
  arm(now);
  return promise;
}

void cache_shard_state::fetch(const cache_lookup& lookup, std::uint64_t id) {
  // The reply is also of use after the lookup was answered, so the handlers have a copy of it.
  self_->request(store_, caf::infinite, store_get{lookup.key, lookup.model_version})
      .then(
          [this, lookup, id](const store_value& value) {
            handle_fetched(lookup.key, id, accept(lookup, value));
          },
          [this, lookup, id](const caf::error&) {
            handle_fetched(lookup.key, id, find_without_store(lookup));
          });
}

// A result from the store is sent to the followers even if the leader has begun to compute in the
// meantime.
void cache_shard_state::handle_fetched(const content_hash& key, std::uint64_t id,
                                       const cache_response& response) {
  const bool is_waiting = lookups_.contains(id);
  if (response.known()) {
    if (is_waiting) lookups_.answer(id, response);
    answer_followers(key, response);
  } else if (is_waiting) {
    stop_waiting(id);
  }
}

// Returns an empty response if the value is not a result for this key, is too old, or was computed
// by an invalidated model version.
cache_response cache_shard_state::accept(const cache_lookup& lookup, const store_value& value) {
  cache_response out;
  if (!value.bytes) return out;
  const auto now = deps_.time.now(self_);
  auto decoded = decode(*value.bytes, lookup.key, lookup.model_version);
  if (const auto* reason = std::get_if<decode_error>(&decoded)) {
    deps_.metrics->decode_failed(*reason);
    return out;
  }
  auto& stored = std::get<stored_result>(decoded);
  const auto age = std::max(stored.header.held_for - value.ttl, duration{0});
  if (age >= deps_.cache->jittered_time_to_live(1)) return out;
  const auto begun = now - age;  // or earlier: the age counts from the end of the computation
  if (!deps_.cache->insert(lookup.key,
                           make_cached_value(stored.result, lookup.model_version, begun, age), now,
                           next_random())) {
    return out;
  }
  out.result = std::move(stored.result);
  out.age = age;
  return out;
}

// With `store_first`, the entries were not used yet. Otherwise the lookup is a miss.
cache_response cache_shard_state::find_without_store(const cache_lookup& lookup) {
  if (!deps_.store_first) return {};
  auto found = deps_.cache->find(lookup.key, deps_.time.now(self_), lookup.accept_stale_up_to);
  return found ? to_response(*std::move(found)) : cache_response{};
}

void cache_shard_state::answer_followers(const content_hash& key, const cache_response& response) {
  for (const auto id : flights_.finish(key)) lookups_.answer(id, response);
}

// With a ticket of 0 the requester computes for itself only: no followers wait for its result.
void cache_shard_state::answer_miss(std::uint64_t id, std::uint64_t ticket) {
  auto miss = std::move(lookups_.at(id).miss);
  if (miss.last_resort) miss.last_resort_age += deps_.time.now(self_) - lookups_.at(id).arrived;
  miss.ticket = ticket;
  lookups_.answer(id, std::move(miss));
}

// The requester computes the result itself. If it has waited for the store, it still leads.
void cache_shard_state::stop_waiting(std::uint64_t id) {
  const auto& phase = lookups_.at(id).phase;
  if (const auto* fetch = std::get_if<fetching>(&phase)) return answer_miss(id, fetch->ticket);
  flights_.leave(std::get<following>(phase).key, id);
  answer_miss(id, 0);
}

void cache_shard_state::promote(const single_flight::successor& leader) {
  deps_.metrics->took_over();
  answer_miss(leader.requester, leader.ticket);
}

single_flight::caller_id cache_shard_state::watch_sender() {
  const auto& sender = self_->current_sender();
  if (!sender) return 0;
  if (watched_callers_.insert(sender->address()).second) self_->monitor(sender);
  return sender->id();
}

// A dying caller abandons the flights that it knows of, but not those whose ticket is still on its way.
void cache_shard_state::caller_gone(const caf::down_msg& message) {
  watched_callers_.erase(message.source);
  if (!message.reason) return;  // A caller that ends normally may have passed its tickets on.
  for (const auto& leader : flights_.remove_caller(message.source.id(), deps_.time.now(self_)))
    promote(leader);
}

double cache_shard_state::next_random() {
  return std::uniform_real_distribution<double>(0, 1)(rng_);
}

void cache_shard_state::insert(const cache_insert& request) {
  if (!request.result && !request.error) return;
  const auto now = deps_.time.now(self_);
  const auto random = next_random();
  result_cache::cached_value value;
  value.result = request.result;
  value.error = request.error;
  value.bytes = request.result ? weight_of(*request.result) : weight_of(request.error);
  value.model_version = request.model_version;
  value.begun = request.begun;
  const bool kept = deps_.cache->insert(request.key, std::move(value), now, random);
  if (kept && store_ && request.result) {
    const auto time_to_live = deps_.cache->jittered_time_to_live(random);
    self_->send(store_,
                store_put{.key = request.key,
                          .model_version = request.model_version,
                          .bytes = std::make_shared<const std::string>(encode(
                              *request.result, {request.key, request.model_version, time_to_live})),
                          .ttl = time_to_live});
  }
  if (kept)
    return answer_followers(request.key, {.result = request.result, .error = request.error});
  // The model version was invalidated during the computation. Followers may have asked after that,
  // so they compute anew.
  for (const auto id : flights_.finish(request.key)) answer_miss(id, 0);
}

cache_sample_response cache_shard_state::sample(const cache_sample_request& query) const {
  const auto held = deps_.cache->count().entries;
  return {deps_.cache->sample(query.first, query.count, deps_.time.now(self_)),
          held > query.first && held - query.first > query.count};
}

warm_counts cache_shard_state::warm(const cache_warm& batch) {
  warm_counts out;
  const auto now = deps_.time.now(self_);
  for (auto entry : batch.entries) {
    entry.age += std::max(now - batch.delivered.value_or(now), duration{0});
    result_cache::cached_value value;
    value.result = entry.result;
    value.bytes = entry.bytes;
    value.model_version = entry.model_version;
    value.age = entry.age;
    value.begun = now - entry.age;  // or earlier: the age counts from the end of the computation
    out.add(deps_.cache->warm(entry.key, std::move(value), now, next_random()));
  }
  return out;
}

void cache_shard_state::tick() {
  const auto now = deps_.time.now(self_);
  static_cast<void>(alarm_.rang(now));
  while (const auto id = lookups_.first_due(now)) stop_waiting(*id);
  for (const auto& leader : flights_.replace_overdue(now)) promote(leader);
  if (now - last_flush_ >= flush_period || now < last_flush_) {
    last_flush_ = now;
    deps_.metrics->update(deps_.cache->count(), flights_.waiting());
  }
  arm(now);
}

void cache_shard_state::arm(time_point now) {
  auto due = last_flush_ + flush_period;
  if (const auto first = lookups_.next_due()) due = std::min(due, *first);
  if (const auto first = flights_.next_due()) due = std::min(due, *first);
  if (const auto delay = alarm_.set(due, now, min_tick)) {
    deps_.time.send_after(self_, *delay, tick_atom::value);
  }
}

cache_shard_state::handle::behavior_type cache_shard_state::make_behavior() {
  last_flush_ = deps_.time.now(self_);
  arm(last_flush_);
  return {
      [this](const cache_lookup& lookup) { return look_up(lookup); },
      [this](const cache_sample_request& query) { return sample(query); },
      [this](const cache_warm& batch) { return warm(batch); },
      [this](const cache_insert& request) { insert(request); },
      [this](const cache_abandon& request) {
        const auto now = deps_.time.now(self_);
        if (const auto leader = flights_.abandon(request.key, request.ticket, now)) {
          promote(*leader);
        }
      },
      [this](const cache_invalidate& request) {
        deps_.cache->invalidate(request.model_version, deps_.time.now(self_));
      },
      [this](const store_route& route) { store_ = route.actor; },
      [this](tick_atom) { tick(); },
  };
}

}  // namespace troupe::cache
