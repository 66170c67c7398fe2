#include "actors/cluster/keys/key_table.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <utility>

namespace troupe::cluster {
namespace {

error overloaded_key(const char* text = "the key has more requests than it can serve in time") {
  return caused_by(failure_cause::limit, {errc::overloaded, text, std::chrono::milliseconds(100)});
}

std::vector<pending_entry> work_in_memory_of(const std::string& service, const key_entry& key,
                                             const cluster_context& context) {
  std::vector<pending_entry> entries;
  for (const auto& [name, timer] : key.state.timers)
    entries.push_back(entry_of(service, key.name, timer_to_wire(name, timer, context)));
  if (!key.claim) return entries;
  for (const auto& [address, target] : key.claim->outbox.receivers()) {
    for (const auto& each : target.window)
      entries.push_back(entry_of(service, key.name, each.request));
  }
  return entries;
}

// The next send of its node waits for the reply, so a send gets that when it releases its key.
void confirm_at_release(call_control& control, reply_callback& done, const key_limits& limits) {
  const auto unconfirmed = std::make_shared<reply_callback>(std::move(done));
  control.release_key = [unconfirmed, release = std::move(control.release_key)] {
    if (*unconfirmed) std::exchange(*unconfirmed, {})({});
    release();
  };
  done = [unconfirmed, &limits](wire::Reply&& reply) {
    if (*unconfirmed) return std::exchange(*unconfirmed, {})(std::move(reply));
    if (const error problem = error_in(reply)) limits.count_loss(problem);
  };
}

}  // namespace

key_table::key_table(cluster_parts parts, std::string service, const call_slots& slots)
    : parts_(parts),
      service_(std::move(service)),
      slots_(slots),
      troubles_(parts, service_),
      deliveries_(parts, *this) {}

// An entry may outlive the table, but the callbacks of its requests must not.
key_table::~key_table() {
  for (const entry_ptr& key : entries_.by_use) key->waiting = {};
}

void key_table::scan(key_visitor visit, std::function<void()> done) {
  for (const entry_ptr& key : entries_.by_use)
    visit({.name = key->name,
           .has_state = key->state.bytes.has_value(),
           .waiting = key->waiting.size(),
           .busy_time = key->busy_time});
  done();
}

key_waits key_table::waits_at(const std::string& name) {
  const entry_ptr key = entries_.find(name);
  if (!key) return {};
  key_waits waits{.hold = key->holder.hold};
  if (key->holder.awaited_by) waits.waiters.push_back(*key->holder.awaited_by);
  for (const waiting_request& each : key->waiting) {
    if (each.call.has_awaited_by() && !each.cancel.stop_requested() &&
        each.deadline > parts_.context.now)
      waits.waiters.push_back(each.call.awaited_by());
  }
  return waits;
}

bool key_table::reject_waiter(const std::string& name, const wire::KeyHold& waiter,
                              const error& reason) {
  const entry_ptr key = entries_.find(name);
  if (!key) return false;
  key_queue& queue = key->waiting;
  const auto found = std::ranges::find_if(queue, [&](const waiting_request& each) {
    return is_same_hold(each.call.awaited_by(), waiter);
  });
  if (found == queue.end()) return false;
  queue.take(found).done(rejected(reason));
  return true;
}

void key_table::configure(key_limits limits) {
  drop_all();
  limits_ = std::move(limits);
}

const provider* key_table::owner(const std::string& key) {
  const auto* placement = parts_.directory.find(service_);
  return placement == nullptr ? nullptr : owner_of(key, placement->owners);
}

bool key_table::owns(const std::string& key) {
  const provider* found = owner(key);
  return found != nullptr && found->node->is_self && stores_keys(*found);
}

bool key_table::others_have_settled() {
  const auto* placement = parts_.directory.find(service_);
  return placement != nullptr && placement->others_have_settled;
}

wire::Reply key_table::uncommitted(const std::string& reason) const {
  const auto* offer = parts_.directory.own_offer(service_);
  wire::Reply reply = failure(caused_by(failure_cause::store, {errc::unavailable, reason}));
  reply.set_misrouted(offer != nullptr && offer->repeatable());
  return reply;
}

key_table::entry_ptr key_table::use(const std::string& name, bool ignores_limit) {
  entry_ptr key = entries_.find(name);
  if (!key) {
    const bool is_full = size() >= limits_.max_keys;
    if (is_full && !entries_.by_use.front()->is_busy) {
      drop(entries_.by_use.front());
    } else if (is_full && !ignores_limit) {
      return nullptr;
    }
    key = entries_.add(name);
  }
  entries_.mark_as_used(*key, parts_.context.now);
  return key;
}

void key_table::submit(arriving_call&& arriving, reply_callback done) {
  auto& [call, deadline, cancel] = arriving;
  if (call.handover_version() != 0 || call.handovers_size() > 0)
    return adopt_all(std::move(call), deadline, std::move(done));
  const entry_ptr key = use(call.key());
  if (!key) {
    limits_.count_rejection();
    return done(rejected(
        caused_by(failure_cause::limit,
                  {errc::overloaded,
                   concat({"the service '", service_, "' has as many keys as max_keys allows"})})));
  }
  enqueue(*key, {.call = std::move(call),
                 .deadline = deadline,
                 .done = std::move(done),
                 .cancel = std::move(cancel),
                 .arrival = parts_.context.now});
  advance(key);
}

void key_table::forget_work(const work_filter& is_chosen, std::function<void()> done) {
  for (const entry_ptr& key : entries_.copy()) {
    bool has_chosen = false;
    for (const pending_entry& entry : work_in_memory_of(service_, *key, parts_.context))
      has_chosen |= is_chosen(entry, true);
    if (!has_chosen) continue;
    drop(key);
    deliveries_.review_later(key->name);
  }
  done();
}

// An upkeep goes first, because sends wait for it.
void key_table::submit_own(const entry_ptr& key, turn_kind kind, reply_callback done) {
  waiting_request request{.call = {},
                          .deadline = time_point::max(),
                          .done = std::move(done),
                          .kind = kind,
                          .arrival = parts_.context.now};
  if (kind == turn_kind::upkeep) {
    key->waiting.push_front(std::move(request));
  } else {
    key->waiting.push_back(std::move(request));
  }
  advance(key);
}

void key_table::adopt_all(wire::Call&& call, time_point deadline, reply_callback done) {
  const auto adopt_one = [&](wire::KeyHandover moved, reply_callback adopted) {
    // The limit does not hold for a handover, or its state would be lost. The cluster as a whole stays bounded.
    const entry_ptr key = use(moved.key(), true);
    adopt(key, std::move(moved), deadline, std::move(adopted));
    advance(key);
  };
  if (call.handovers().empty())
    return adopt_one(std::move(take_handovers(call).front()), std::move(done));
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
    adopt_one(std::move(moved), std::move(count));
  }
}

error key_table::check_room(const key_entry& key, const waiting_request& request) const {
  if (key.waiting.empty() || !key_queue::may_shed(request)) return {};
  if (!slots_.is_fair(key.waiting.size(), key.waiting.bytes()))
    return overloaded_key("as many requests wait for this key as may (cluster.max_calls)");
  return key.waiting.is_too_long_for(request, parts_.context.now) ? overloaded_key() : error{};
}

void key_table::enqueue(key_entry& key, waiting_request request) {
  if (request.call.has_order()) return key.waiting.push_front(std::move(request));
  while (const error problem = check_room(key, request)) {
    // To shed the calls behind its turn would not shorten its wait, and its outbox tries again.
    if (key.waiting.goes_ahead(request) && key.waiting.is_too_long_for(request, parts_.context.now))
      return reject(key, request, problem);
    key.waiting.record_shedding(parts_.context.now);
    const auto excess = key.waiting.find_excess(request.call.caller());
    if (excess == key.waiting.end()) return reject(key, request, problem);
    reject(key, key.waiting.take(excess), problem);
  }
  if (request.call.has_awaited_by())
    troubles_.begin_search(*this, key.name, request.call.awaited_by());
  key.waiting.push_in_turn(std::move(request));
}

void key_table::reject(const key_entry& key, const waiting_request& request, const error& reason) {
  troubles_.count_failure(key.name, reason.code);
  if (request.kind == turn_kind::call && request.call.identity().outbox().empty())
    limits_.count_rejection();
  request.done(rejected(reason));
}

void key_table::advance(const entry_ptr& key) {
  if (key->is_dropped) return;
  const time_point now = parts_.context.now;
  key_queue& queue = key->waiting;
  while (!key->is_busy && !key->is_dropped) {
    if (queue.empty()) return drop_unless_needed(key);
    if (const error problem = check_serving(*key)) {
      queue.take(queue.begin()).done(misrouted(problem.text));
    } else if (queue.front().cancel.stop_requested()) {
      queue.take(queue.begin()).done(rejected({errc::cancelled, "the call was cancelled"}));
    } else if (queue.front().deadline <= now) {
      reject(*key, queue.take(queue.begin()),
             caused_by(failure_cause::limit,
                       {errc::deadline_exceeded, "earlier requests for the key took too long"}));
    } else if (queue.is_first_too_late(now)) {
      queue.record_shedding(now);
      reject(*key, queue.take(queue.begin()), overloaded_key());
    } else {
      begin_turn(key);
    }
  }
}

void key_table::execute(const entry_ptr& key, waiting_request request, turn current) {
  if (request.call.needs_state() && !key->state.bytes)
    return end_turn(key, current, rejected(unwanted_notice()));
  const auto is_free = std::make_shared<bool>(false);  // The request no longer holds the key.
  call_control control{.cancel = request.cancel};
  if (request.kind == turn_kind::timer) {
    current.timer = deliveries_.prepare_timer(*key, request);
    if (!current.timer) return commit(key, {}, {}, current);
  } else {
    control.release_key = then_deliver([this, key, is_free, start = parts_.context.now] {
      if (std::exchange(*is_free, true)) return;
      key->waiting.record_turn(parts_.context.now - start);
      key->holder = {};
      key->is_busy = false;
      advance(key);
    });
  }
  if (request.call.one_way()) confirm_at_release(control, current.done, limits_);
  // The worker leaves with the request, so one that fails or is late is never used again.
  key_state state{key->state.bytes, std::move(key->state.worker), key->state.timers};
  if (current.timer) detail::pass_timer(state.timers, *current.timer, parts_.context.now);
  control.hold = ++last_hold_;
  key->holder = {control.hold, std::unique_ptr<wire::KeyHold>(request.call.release_awaited_by())};
  current.start = parts_.context.now;
  current.is_background = origin_in(request.call).source != detail::call_origin::kind::caller;
  auto finish = [this, key, is_free, start = parts_.context.now, deadline = request.deadline,
                 cancel = request.cancel,
                 current = std::move(current)](wire::Reply&& reply, key_state changed) mutable {
    const error problem = error_in(reply);
    if (is_failure_of_key(problem)) troubles_.count_failure(key->name, problem.code);
    if (std::exchange(*is_free, true)) return current.done(std::move(reply));
    key->holder = {};
    key->busy_time += parts_.context.now - start;
    if (cancel.stop_requested() ||
        (problem.code == errc::deadline_exceeded && parts_.context.now >= deadline))
      current.is_awaited = false;
    conclude(key, std::move(reply), std::move(changed), current);
  };
  parts_.context.services.execute(std::move(request.call), request.deadline, std::move(state),
                                  std::move(control), then_deliver(std::move(finish)));
}

void key_table::conclude(const entry_ptr& key, wire::Reply&& reply, key_state changed,
                         const turn& current) {
  if (auto refusal =
          changed.bytes && !key->is_dropped ? check_change(*key, changed, current) : std::nullopt) {
    reply = *std::move(refusal);
    if (const errc code = error_in(reply).code; is_retryable(code) && !current.is_background)
      limits_.count_refusal(code);
    changed = {};
  }
  if (current.timer && !reply.error_code().empty() && !key->is_dropped)
    deliveries_.fail_timer(*key, *current.timer, error_in(reply));
  commit(key, std::move(reply), std::move(changed), current);
}

void key_table::end_turn(const entry_ptr& key, const turn& current, wire::Reply&& reply) {
  if (current.start && !reply.not_run())
    key->waiting.record_turn(parts_.context.now - *current.start);
  current.done(std::move(reply));
  key->is_busy = false;
  advance(key);
}

void key_table::drop_all() {
  while (!entries_.by_use.empty()) drop(entries_.by_use.front());
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the argument may be an element that is erased
void key_table::drop(entry_ptr key) {
  key->is_dropped = true;
  entries_.by_use.erase(key->position);
  entries_.by_name.erase(key->name);
  deliveries_.forget(key->name);
  on_drop(*key);
  for (const auto& request : std::exchange(key->waiting, {}))
    request.done(misrouted("the key has moved"));
}

}  // namespace troupe::cluster
