#include "actors/cluster/key_table.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <utility>

namespace troupe::cluster {

// The shards may outlive the table, but the callbacks of its requests must not.
key_table::~key_table() {
  open_shards(nullptr);
  shards_->for_each([this](const key_shards::access& shard) {
    for (const entry_ptr& key : shard->by_use) key->waiting.clear();
    while (!shard->by_use.empty()) drop(shard->by_use.front());
  });
}

void key_table::configure(const wire::Offer& offer, key_limits limits) {
  drop_all();
  is_stored_ = offer.kind() == wire::Offer::KEYED_IN_STORE;
  limits_ = std::move(limits);
  shards_ = limits_.shards && !is_stored_ ? limits_.shards : std::make_shared<key_shards>(1);
}

const provider* key_table::owner(const std::string& key) {
  const auto* placement = parts_.directory.find(service_);
  return placement == nullptr ? nullptr : owner_of(key, placement->owners);
}

bool key_table::owns(const std::string& key) {
  const provider* found = owner(key);
  return found != nullptr && found->node->is_self;
}

error key_table::check_serving(const entry& key) {
  const auto moving = [] {
    return error{errc::unavailable, "the key is on its way to another node"};
  };
  if (!owns(key.name)) return moving();
  if (auto problem = is_stored_ ? parts_.members.check_writing() : error{}) return problem;
  const bool gets_state =
      is_stored_ &&
      (!key.claim || (!key.waiting.empty() && key.waiting.front().call.handovers_size() > 0));
  const bool has_only_copy = key.state.bytes && !key.may_have_moved;
  return gets_state || has_only_copy || parts_.directory.find(service_)->others_have_settled
             ? error{}
             : moving();
}

key_table::entry_ptr key_table::use(const std::string& name, bool ignores_limit) {
  const auto shard = shards_->of(name);
  entry_ptr key = shard->find(name);
  if (!key) {
    if (is_stored_ && size() >= limits_.max_keys && !shard->by_use.front()->is_busy) {
      drop(shard->by_use.front());
    } else if (size() >= limits_.max_keys && !ignores_limit) {
      return nullptr;
    }
    shards_->count_keys(1);
    key = shard->add(name);
  }
  shard->mark_as_used(*key, parts_.context.now);
  return key;
}

void key_table::submit(wire::Call&& call, time_point deadline, std::stop_token cancel,
                       reply_callback done) {
  if (call.order().kind() == wire::Order::FIND_CIRCLE) {
    find_circle(call.order());
    return done({});
  }
  if (call.order().kind() == wire::Order::LIST_KEYS)
    return done(list_keys(call.key(), call.order().limit()));
  if (call.handover_version() != 0 || call.handovers_size() > 0)
    return adopt_all(std::move(call), deadline, std::move(done));
  const auto shard = shards_->of(call.key());
  const entry_ptr key = use(call.key());
  if (!key) {
    return done(rejected({errc::overloaded, concat({"the service '", service_,
                                                    "' has as many keys as max_keys allows"})}));
  }
  enqueue(*key, {std::move(call), deadline, std::move(done), std::move(cancel)});
  advance(key);
}

void key_table::attend(const entry_ptr& key) {
  if (key->is_dropped) return;
  const auto shard = shards_->of(key->name);
  key->direct.is_reported = false;
  schedule_timers(*key);
  advance(key);
}

void key_table::advance(const entry_ptr& key) {
  if (key->is_dropped) return;
  if (key->direct.failures > 0)
    count_failure(key->name, key->direct.last_error, std::exchange(key->direct.failures, 0));
  if (key->is_busy) return;
  while (!key->waiting.empty()) {
    const error problem = check_serving(*key);
    if (!problem && key->waiting.front().deadline > parts_.context.now) {
      begin_turn(key);
      if (key->is_busy || key->is_dropped) return;
      continue;
    }
    if (!problem) count_failure(key->name, errc::deadline_exceeded);
    dequeue(*key, key->waiting.begin())
        .done(problem ? misrouted(problem.text)
                      : rejected({errc::deadline_exceeded,
                                  "earlier requests for the key took too long"}));
  }
  drop_unless_needed(key);
}

void key_table::drop_unless_needed(const entry_ptr& key) {
  const bool has_content = key->state.bytes || (key->claim && !key->claim->outbox.is_idle());
  if (has_content && !(is_stored_ && check_serving(*key))) return;
  // Until the others have settled, one of them may repeat a handover of the state that was erased.
  const bool keeps_version = !is_stored_ && key->version > 0 && owns(key->name) &&
                             !parts_.directory.find(service_)->others_have_settled;
  if (!keeps_version) return drop(key);
  erased_.insert(key->name);
}

void key_table::begin_turn(const entry_ptr& key) {
  if (is_stored_ && !key->claim) return claim(key);
  waiting_request request = dequeue(*key, key->waiting.begin());
  turn current{is_stored_ ? request_identity(request.call) : request_identity(),
               std::move(request.done)};
  if (auto reply = is_stored_ ? key->claim->requests.find(current.identity) : std::nullopt)
    return current.done(*std::move(reply));
  key->is_busy = true;
  key->may_have_moved = false;
  if (request.call.handovers_size() > 0)
    return adopt_in_store(key, request.call.handovers(0), current);
  if (request.call.has_order()) {
    failing_.erase(key->name);
    if (is_stored_) key->claim->outbox.clear();
    return commit(key, {}, {.bytes = std::string(), .is_erased = true}, current);
  }
  if (current.identity.sent.outbox().empty())
    return execute(key, std::move(request), std::move(current));
  execute_unless_delivered(key, std::move(request), std::move(current));
}

// The worker leaves with the request, so one that fails or is late is never used again.
void key_table::execute(const entry_ptr& key, waiting_request request, turn current) {
  key_state state{key->state.bytes, nullptr, key->state.timers};
  const auto is_free = std::make_shared<bool>(false);  // The request no longer holds the key.
  call_control control{.cancel = request.cancel};
  current.is_awaited = !request.is_timer;
  if (!request.is_timer) {
    control.release_key = with_access(key, [this, key, is_free] {
      if (std::exchange(*is_free, true)) return;
      key->hold = 0;
      key->is_busy = false;
      advance(key);
    });
  } else if (!take_due_timer(*key, state, request.call)) {
    return commit(key, {}, {}, current);
  }
  state.worker = std::move(key->state.worker);
  control.hold = key->hold = ++shards_->of(key->name)->last_hold;
  key->awaited_by.reset(request.call.release_awaited_by());
  auto finish = [this, key, is_free, start = parts_.context.now, deadline = request.deadline,
                 cancel = request.cancel,
                 current = std::move(current)](wire::Reply&& reply, key_state changed) mutable {
    const errc code = error_in(reply).code;
    count_failure(key->name, code);
    if (std::exchange(*is_free, true)) return current.done(std::move(reply));
    key->hold = 0;
    key->busy_time += parts_.context.now - start;
    if (cancel.stop_requested() ||
        (code == errc::deadline_exceeded && parts_.context.now >= deadline))
      current.is_awaited = false;
    commit(key, std::move(reply), std::move(changed), current);
  };
  parts_.context.services.execute(std::move(request.call), request.deadline, std::move(state),
                                  std::move(control), with_access(key, std::move(finish)));
}

void key_table::end_turn(const entry_ptr& key, const reply_callback& done, wire::Reply&& reply) {
  done(std::move(reply));
  key->is_busy = false;
  advance(key);
}

// Null closes them.
void key_table::open_shards(const service_placement* placement) {
  const bool is_open = placement != nullptr && placement->others_have_settled && !is_stored_;
  if (!is_open && !are_shards_open_) return;
  are_shards_open_ = is_open;
  shards_->for_each([&](const key_shards::access& shard) {
    shard->own = is_open ? std::optional(key_ownership(placement->owners)) : std::nullopt;
  });
}

void key_table::apply_placement() {
  const bool was_evicted =
      std::exchange(evictions_, parts_.members.evictions()) != parts_.members.evictions();
  // The others have gone on without this node, so its states are stale.
  if (was_evicted || parts_.members.self().is_gone() ||
      parts_.directory.own_offer(service_) == nullptr)
    drop_all();
  const auto* placement = parts_.directory.find(service_);
  if (placement == nullptr) return;
  const bool has_changed = std::exchange(placement_hash_, placement->hash) != placement->hash;
  if (has_changed || are_shards_open_ != placement->others_have_settled) open_shards(placement);
  if (has_changed) find_leaving_keys();
  continue_handovers();
}

void key_table::find_leaving_keys() {
  leaving_.clear();
  if (next_search_ != time_point::max()) next_search_ = {};
  shards_->for_each([this](const key_shards::access& shard) {
    for (const entry_ptr& key : std::vector(shard->by_use.begin(), shard->by_use.end())) {
      if (owns(key->name)) continue;
      if (!is_stored_) leaving_.insert(key->name);
      advance(key);
    }
  });
}

void key_table::drop_idle_keys() {
  constexpr std::size_t max_kept_bytes = 256U << 20U;
  const bool expires = limits_.idle_time > duration{0};
  if (!expires && kept_bytes_ <= max_kept_bytes) return;
  shards_->for_each([&](const key_shards::access& shard) {
    while (!shard->by_use.empty() && !shard->by_use.front()->is_busy) {
      const entry_ptr key = shard->by_use.front();
      if (kept_bytes_ <= max_kept_bytes &&
          (!expires || parts_.context.now - key->used < limits_.idle_time))
        return;
      shard->mark_as_used(*key, parts_.context.now);
      if (is_stored_ || key->state.timers.empty()) drop(key);
    }
  });
}

void key_table::tick() {
  forget_old_failures();
  drop_idle_keys();
  apply_placement();
  for (const auto& name : std::exchange(erased_, {})) {
    const auto shard = shards_->of(name);
    if (const entry_ptr key = shard->find(name)) advance(key);
  }
  for (auto& [name, receiver] : receivers_) resume_senders(receiver);
  std::erase_if(receivers_, [](const auto& named) { return named.second.open_sends == 0; });
  tick_timers();
}

void key_table::drop_all() {
  open_shards(nullptr);
  if (!is_stored_ && size() > 0)
    parts_.context.log.warn("keys_dropped",
                            {{"service", service_}, {"keys", std::to_string(size())}});
  shards_->for_each([this](const key_shards::access& shard) {
    while (!shard->by_use.empty()) drop(shard->by_use.front());
  });
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the argument may be an element that is erased
void key_table::drop(entry_ptr key) {
  const auto shard = shards_->of(key->name);
  key->is_dropped = true;
  shard->by_use.erase(key->position);
  shard->entries.erase(key->name);
  shards_->count_keys(-1);
  leaving_.erase(key->name);
  end_claim(*key);
  if (!is_stored_) timers_.set(key->name, time_point::max());
  for (const auto& request : std::exchange(key->waiting, {}))
    request.done(misrouted("the key has moved"));
}

}  // namespace troupe::cluster
