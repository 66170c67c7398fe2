#include "actors/cluster/key_table.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <utility>

namespace troupe::cluster {
namespace {

// Up to 128 small keys are on their way at once, or one large one.
constexpr std::size_t max_handover_bytes = 1U << 20U;
constexpr std::size_t min_key_bytes = max_handover_bytes / 128;
constexpr duration handover_time_per_byte = std::chrono::microseconds(1);
constexpr int handover_intervals = 10;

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

void key_table::submit(wire::Call call, time_point deadline, reply_callback done) {
  const bool is_handover = call.handover_version() != 0;
  // The limit does not hold for a handover, or its state would be lost. The cluster as a whole stays bounded.
  if (!is_handover && entries_.size() >= limits_.max_keys && !entries_.contains(call.key())) {
    if (!is_stored_ || by_use_.front()->is_busy) {
      return done(failure({errc::overloaded, concat({"the service '", service_,
                                                     "' has as many keys as max_keys allows"})}));
    }
    drop(by_use_.front());
  }
  const auto key = use(call.key());
  if (is_handover) {
    done(adopt(*key, call));
  } else {
    key->waiting.push_back({std::move(call), deadline, std::move(done)});
  }
  advance(key);
}

// If this node is handing over the same key, both would drop it. So it accepts none that is busy.
wire::Reply key_table::adopt(entry& key, wire::Call& call) {
  if (call.handover_version() < key.version || is_stored_) return {};
  if (key.is_busy || owner(key.name) != &parts_.members.self())
    return misrouted("the new owner is not ready");
  key.state = {.bytes = std::move(*call.mutable_payload())};
  key.version = call.handover_version();
  key.may_have_moved = call.handover_repeated();
  return {};
}

void key_table::advance(const entry_ptr& key) {
  if (key->is_busy || key->is_dropped) return;
  const auto problem = check_serving(*key);
  for (; !key->waiting.empty(); key->waiting.pop_front()) {
    const auto& next = key->waiting.front();
    if (!problem && next.deadline > parts_.context.now) {
      key->is_busy = true;
      return is_stored_ && key->fencing == 0 ? claim(key) : execute(key);
    }
    next.done(
        problem ? misrouted(problem.text)
                : failure({errc::deadline_exceeded, "earlier requests for the key took too long"}));
  }
  if (!key->state.bytes || (is_stored_ && problem)) drop(key);
}

void key_table::claim(const entry_ptr& key) {
  const auto claimed = [this, key](result<store_response> response) {
    if (response) {
      key->fencing = response->fencing;
      key->state = {.bytes = std::move(response->value)};
    } else {
      for (const auto& request : std::exchange(key->waiting, {}))
        request.done(failure(response.error()));
    }
    key->is_busy = false;
    advance(key);
  };
  parts_.context.store.execute({.kind = store_request::action::claim_key, .lease = lease_of(*key)},
                               claimed);
}

// The worker leaves with the request, so one that fails or is late is never used again.
void key_table::execute(const entry_ptr& key) {
  auto request = std::move(key->waiting.front());
  key->waiting.pop_front();
  key->may_have_moved = false;
  parts_.context.services.execute(
      std::move(request.call), request.deadline, {key->state.bytes, std::move(key->state.worker)},
      [this, key, done = std::move(request.done)](wire::Reply reply, key_state state) {
        commit(key, std::move(reply), std::move(state), done);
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
  if (state.bytes->size() > parts_.context.settings.message_limit_bytes / 2) {
    return respond(
        failure({errc::too_large,
                 "the state of the key would exceed half of cluster.message_limit_bytes"}));
  }
  if (const auto problem = is_stored_ ? parts_.members.check_writing() : error{})
    return respond(uncommitted(problem.text));
  key->state = std::move(state);
  ++key->version;
  if (!is_stored_) return respond(std::move(reply));
  parts_.context.store.execute(
      {.kind = store_request::action::write_key,
       .lease = lease_of(*key),
       .fencing = key->fencing,
       .value = *key->state.bytes},
      [this, key, respond, reply = std::move(reply)](const result<store_response>& response) {
        if (response) return respond(reply);
        key->fencing = 0;  // Only a new claim shows what the store has.
        key->state = {};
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
    for (const auto& key : std::list(by_use_)) {
      if (owner(key->name) == &self) continue;
      if (!is_stored_) leaving_.insert(key->name);
      advance(key);
    }
  }
  continue_handovers();
}

void key_table::hand_over(const entry_ptr& key, const member& successor, std::size_t bytes) {
  wire::Call call;
  call.set_service(service_);
  call.set_key(key->name);
  call.set_payload(*key->state.bytes);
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

void key_table::tick() {
  while (limits_.idle_time > duration{0} && !by_use_.empty() && !by_use_.front()->is_busy &&
         parts_.context.now - by_use_.front()->used >= limits_.idle_time) {
    drop(by_use_.front());
  }
  apply_placement();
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
  for (const auto& request : std::exchange(key->waiting, {}))
    request.done(misrouted("the key has moved"));
}

// A key may have any bytes, and the name of a lease is text.
std::string key_table::lease_of(const entry& key) const {
  auto name = concat({service_, ":"});
  for (const auto byte : as_bytes(key.name)) {
    if (is_printable(byte) && byte != '%') {
      name += static_cast<char>(byte);
    } else {
      append_hex(name += '%', byte);
    }
  }
  return name;
}

}  // namespace troupe::cluster
