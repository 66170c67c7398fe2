#include "actors/cluster/key_table.hpp"

#include <troupe/resilience/retry_backoff.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <utility>

#include "actors/cluster/key_lease.hpp"

namespace troupe::cluster {
namespace {

constexpr duration timer_time = std::chrono::seconds(10);  // the deadline of a timer's request
constexpr duration timer_pause = std::chrono::seconds(1);  // after a failure; it doubles
constexpr duration max_timer_pause = std::chrono::minutes(1);
// A former owner may set a timer after the search that follows a change of the owners.
constexpr duration search_period = std::chrono::seconds(30);

}  // namespace

void key_table::configure(const wire::Offer& offer, key_limits limits) {
  drop_all();
  is_stored_ = offer.kind() == wire::Offer::KEYED_IN_STORE;
  limits_ = limits;
}

const member* key_table::owner(const std::string& key) {
  const auto* placement = parts_.directory.find(service_);
  const auto* found = placement == nullptr ? nullptr : owner_of(key, placement->owners);
  return found == nullptr ? nullptr : found->node;
}

error key_table::check_serving(const entry& key) {
  error moving{errc::unavailable, "the key is on its way to another node"};
  if (owner(key.name) != &parts_.members.self()) return moving;
  if (is_stored_) return parts_.members.check_writing();
  const bool has_only_copy = key.state.bytes && !key.may_have_moved;
  return has_only_copy || parts_.directory.find(service_)->others_have_settled ? error{} : moving;
}

key_table::entry_ptr key_table::use(const std::string& key) {
  auto& found = entries_[key];
  if (!found) {
    found = std::make_shared<entry>(entry{.name = key});
    found->position = by_use_.insert(by_use_.end(), found);
  }
  by_use_.splice(by_use_.end(), by_use_, found->position);
  found->used = parts_.context.now;
  return found;
}

bool key_table::make_room() {
  if (entries_.size() < limits_.max_keys) return true;
  if (!is_stored_ || by_use_.front()->is_busy) return false;
  drop(by_use_.front());
  return true;
}

void key_table::submit(wire::Call call, time_point deadline, std::stop_token cancel,
                       reply_callback done) {
  if (call.order().kind() == wire::Order::FIND_CIRCLE) {
    find_circle(call.order());
    return done({});
  }
  const bool is_handover = call.handover_version() != 0;
  // The limit does not hold for a handover, or its state would be lost. The cluster as a whole stays bounded.
  if (!is_handover && !entries_.contains(call.key()) && !make_room()) {
    return done(failure({errc::overloaded, concat({"the service '", service_,
                                                   "' has as many keys as max_keys allows"})}));
  }
  const auto key = use(call.key());
  if (is_handover) {
    done(adopt(*key, call));
  } else {
    enqueue(*key, {std::move(call), deadline, std::move(done), std::move(cancel)});
  }
  advance(key);
}

// If this node is handing over the same key, both would drop it. So it accepts none that is busy.
wire::Reply key_table::adopt(entry& key, wire::Call& call) {
  if (call.handover_version() < key.version || is_stored_) return {};
  if (key.is_busy || owner(key.name) != &parts_.members.self())
    return misrouted("the new owner is not ready");
  auto timers = decode_timers(call.handover_timers(), parts_.context);
  if (!timers) return failure(timers.error());
  key.state = {.bytes = std::move(*call.mutable_payload()), .timers = *std::move(timers)};
  schedule_timers(key);
  key.version = call.handover_version();
  key.may_have_moved = call.handover_repeated();
  return {};
}

void key_table::advance(const entry_ptr& key) {
  if (key->is_busy || key->is_dropped) return;
  const auto problem = check_serving(*key);
  while (!key->waiting.empty()) {
    if (!problem && key->waiting.front().deadline > parts_.context.now) {
      key->is_busy = true;
      return is_stored_ && key->fencing == 0 ? claim(key) : execute(key);
    }
    if (!problem) count_failure(key->name, errc::deadline_exceeded);
    dequeue(*key, key->waiting.begin())
        .done(problem ? misrouted(problem.text)
                      : failure({errc::deadline_exceeded,
                                 "earlier requests for the key took too long"}));
  }
  if (key->state.bytes && !(is_stored_ && problem)) return;
  // Until the others have settled, one of them may repeat a handover of the state that was erased.
  const bool keeps_version = !is_stored_ && key->version > 0 &&
                             owner(key->name) == &parts_.members.self() &&
                             !parts_.directory.find(service_)->others_have_settled;
  if (!keeps_version) return drop(key);
  erased_.insert(key->name);
}

void key_table::claim(const entry_ptr& key) {
  const auto claimed = [this, key](result<store_response> response) {
    const bool has_timers = response && !response->timers.empty();
    auto timers = decode_timers(has_timers ? response->timers[0].at(1) : "", parts_.context);
    if (!timers) response = timers.error();
    if (response) {
      key->fencing = response->fencing;
      key->state = {.bytes = std::move(response->value), .timers = *std::move(timers)};
      schedule_timers(*key);
    } else {
      count_failure(key->name, response.error().code);
      while (!key->waiting.empty())
        dequeue(*key, key->waiting.begin()).done(failure(response.error()));
    }
    key->is_busy = false;
    advance(key);
  };
  store_request request{.kind = store_request::action::claim_key,
                        .lease = lease_of(service_, key->name)};
  if (limits_.max_timers > 0) request.timers.emplace();
  parts_.context.store.execute(std::move(request), claimed);
}

// The worker leaves with the request, so one that fails or is late is never used again.
void key_table::execute(const entry_ptr& key) {
  auto request = dequeue(*key, key->waiting.begin());
  key->may_have_moved = false;
  if (request.call.has_order()) {
    failing_.erase(key->name);
    return commit(key, {}, {.bytes = std::string(), .is_erased = true}, request.done);
  }
  key_state state{key->state.bytes, nullptr, key->state.timers};
  const auto is_free = std::make_shared<bool>(false);  // The request no longer holds the key.
  call_control control{.cancel = request.cancel};
  if (request.is_timer) {
    const auto first = std::ranges::min_element(state.timers, {},
                                                [](const auto& named) { return named.second.due; });
    // Earlier requests may have cancelled or moved it.
    if (first == state.timers.end() || first->second.due > parts_.context.now)
      return commit(key, {}, {}, request.done);
    // If it fails, the other timers have their turn first.
    detail::key_timer& kept = key->state.timers.at(first->first);
    kept.due = parts_.context.now +
               resilience::exponential_backoff(timer_pause, max_timer_pause, ++kept.attempts);
    request.call.set_payload(std::move(first->second.request));
    state.timers.erase(first);
  } else {
    control.release_key = [this, key, is_free] {
      if (std::exchange(*is_free, true)) return;
      key->hold = 0;
      key->is_busy = false;
      advance(key);
    };
  }
  state.worker = std::move(key->state.worker);
  control.hold = key->hold = ++last_hold_;
  key->awaited_by.reset(request.call.release_awaited_by());
  parts_.context.services.execute(
      std::move(request.call), request.deadline, std::move(state), std::move(control),
      [this, key, is_free, start = parts_.context.now, done = std::move(request.done)](
          wire::Reply reply, key_state changed) {
        count_failure(key->name, error_in(reply).code);
        if (std::exchange(*is_free, true)) return done(std::move(reply));
        key->hold = 0;
        key->busy_time += parts_.context.now - start;
        commit(key, std::move(reply), std::move(changed), done);
      });
}

void key_table::commit(const entry_ptr& key, wire::Reply reply, key_state state,
                       const reply_callback& done) {
  const auto respond = [this, key, done](wire::Reply final_reply) {
    done(std::move(final_reply));
    key->is_busy = false;
    advance(key);
  };
  if (!state.bytes) return respond(std::move(reply));
  if (key->is_dropped) return respond(uncommitted("the node has lost the key during the request"));
  if (state.bytes->size() + encode_timers(state.timers, parts_.context).size() >
      parts_.context.settings.message_limit_bytes / 2) {
    return respond(
        failure({errc::too_large,
                 "the state of the key would exceed half of cluster.message_limit_bytes"}));
  }
  if (const auto problem = is_stored_ ? parts_.members.check_writing() : error{})
    return respond(uncommitted(problem.text));
  const bool is_erased = state.is_erased;
  key->state = is_erased ? key_state{} : std::move(state);
  ++key->version;
  schedule_timers(*key);
  if (!is_stored_) return respond(std::move(reply));
  write(key, is_erased, std::move(reply), respond);
}

void key_table::write(const entry_ptr& key, bool is_erased, wire::Reply reply,
                      const reply_callback& respond) {
  using action = store_request::action;
  store_request request{.kind = is_erased ? action::erase_key : action::write_key,
                        .lease = lease_of(service_, key->name),
                        .fencing = key->fencing,
                        .value = key->state.bytes.value_or("")};
  if (limits_.max_timers > 0) request.timers = encode_timers(key->state.timers, parts_.context);
  parts_.context.store.execute(std::move(request), [this, key, respond, reply = std::move(reply)](
                                                       const result<store_response>& response) {
    if (response) return respond(reply);
    key->fencing = 0;  // Only a new claim shows what the store has.
    key->state = {};
    if (limits_.max_timers > 0) timers_.set(key->name, parts_.context.now + timer_pause);
    respond(response.error().code == errc::fenced
                ? uncommitted("another node has claimed the key during the request")
                : failure(response.error()));
  });
}

// The request was executed, but has certainly not changed the state.
wire::Reply key_table::uncommitted(const std::string& reason) const {
  const auto* offer = parts_.directory.own_offer(service_);
  return offer != nullptr && offer->repeatable() ? misrouted(reason)
                                                 : failure({errc::unavailable, reason});
}

void key_table::apply_placement() {
  const auto& self = parts_.members.self();
  const bool was_evicted =
      std::exchange(evictions_, parts_.members.evictions()) != parts_.members.evictions();
  // The others have gone on without this node, so its states are stale.
  if (was_evicted || self.is_gone() || parts_.directory.own_offer(service_) == nullptr) drop_all();
  const auto* placement = parts_.directory.find(service_);
  if (placement == nullptr) return;
  if (std::exchange(placement_hash_, placement->hash) != placement->hash) {
    leaving_.clear();
    if (next_search_ != time_point::max()) next_search_ = {};
    for (const auto& key : std::list(by_use_)) {
      if (owner(key->name) == &self) continue;
      if (!is_stored_) leaving_.insert(key->name);
      advance(key);
    }
  }
  continue_handovers();
}

void key_table::tick() {
  forget_old_failures();
  while (limits_.idle_time > duration{0} && !by_use_.empty() && !by_use_.front()->is_busy &&
         parts_.context.now - by_use_.front()->used >= limits_.idle_time) {
    const entry_ptr key = by_use_.front();
    if (is_stored_ || key->state.timers.empty()) {
      drop(key);
    } else {
      static_cast<void>(use(key->name));
    }
  }
  apply_placement();
  if (is_stored_ && limits_.max_timers > 0 && parts_.context.now >= next_search_)
    find_stored_timers("", placement_hash_);
  for (const auto& name : std::exchange(erased_, {})) {
    if (const auto found = entries_.find(name); found != entries_.end())
      advance(entry_ptr(found->second));
  }
  while (const auto name = timers_.next(parts_.context.now)) run_timer(*name);
}

void key_table::schedule_timers(const entry& key) {
  if (!key.awaits_timer) timers_.set(key.name, first_due(key.state.timers));
}

void key_table::run_timer(const std::string& name) {
  const auto now = parts_.context.now;
  const auto* offer = parts_.directory.own_offer(service_);
  const bool is_known = entries_.contains(name);
  if (offer == nullptr || (!is_known && (!is_stored_ || owner(name) != &parts_.members.self())))
    return;
  if (!is_known && !make_room()) return timers_.set(name, now + timer_pause);
  const entry_ptr key = use(name);
  if (std::exchange(key->awaits_timer, true)) return;
  // The key owns this request, so a strong pointer would leak both if the table ends first.
  const auto done = [this, weak_key = std::weak_ptr(key)](const wire::Reply& reply) {
    const entry_ptr timed = weak_key.lock();
    if (!timed) return;
    timed->awaits_timer = false;
    const error problem = error_in(reply);
    if (!problem) return schedule_timers(*timed);
    if (!reply.misrouted())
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
      if (owner(name) != &parts_.members.self()) continue;
      const auto timers = decode_timers(row.at(1), parts_.context);
      timers_.bring_forward(name, timers ? first_due(*timers) : now);
    }
    find_stored_timers(response->timers.back().at(0), placement);
  };
  parts_.context.store.execute(
      {.kind = store_request::action::find_timers, .lease = lease_of(service_, ""), .value = after},
      found);
}

void key_table::drop_all() {
  if (!is_stored_ && !entries_.empty()) {
    parts_.context.log.warn("keys_dropped",
                            {{"service", service_}, {"keys", std::to_string(entries_.size())}});
  }
  while (!by_use_.empty()) drop(by_use_.front());
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the argument may be an element that is erased
void key_table::drop(entry_ptr key) {
  key->is_dropped = true;
  by_use_.erase(key->position);
  entries_.erase(key->name);
  leaving_.erase(key->name);
  if (!is_stored_) timers_.set(key->name, time_point::max());
  for (const auto& request : std::exchange(key->waiting, {}))
    request.done(misrouted("the key has moved"));
}

}  // namespace troupe::cluster
