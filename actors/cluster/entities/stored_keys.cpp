#include "actors/cluster/entities/stored_keys.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <utility>

#include "actors/cluster/entities/key_lease.hpp"
#include "actors/cluster/entities/key_orders.hpp"
#include "actors/cluster/entities/request_lookup.hpp"
#include "actors/cluster/entities/timer_encoding.hpp"
#include "actors/cluster/membership/store_watch.hpp"

namespace troupe::cluster {
namespace {

error over_limit(std::string text, duration retry_after = {}) {
  return caused_by(failure_cause::limit, {errc::overloaded, std::move(text), retry_after});
}

request_ptr request_for(arriving_call&& arriving, reply_callback done) {
  using source = detail::call_origin::kind;
  const source origin = origin_in(arriving.call).source;
  auto request = std::make_shared<stored_request>();
  request->identity = request_identity(arriving.call);
  request->arrived = std::move(arriving);
  request->done = std::move(done);
  request->is_accepted = origin == source::timer || origin == source::outbox;
  request->is_background = origin != source::caller;
  return request;
}

bool may_shed(const stored_request& request) {
  return request.kind == turn_kind::call && request.arrived.call.priority() != wire::Call::URGENT;
}

bool has_open_twin(const stored_key& key, const stored_request& request) {
  return !request.arrived.follows_accepted &&
         std::ranges::any_of(request.identity.marks(),
                             [&](const auto& mark) { return key.open_marks.contains(mark); });
}

bool waits_for_lookup(const stored_key& key, const stored_request& request) {
  return key.claim->requests.needs_lookup(request.identity) && !has_open_twin(key, request);
}

bool is_vacant(const stored_key& key) {
  return key.is_serving() && !key.is_busy() && !key.claim->has_state && key.claim->outbox.is_idle();
}

// Another node may have claimed the key and recorded the watch, so the reply waits for a check of the claim.
bool drops_needless_notice(stored_key& key, const request_ptr& request) {
  const wire::Identity& sent = request->identity.sent;
  if (!sent.needs_watch() || key.claim->watches.contains(sent.watch())) return false;
  key_commits::add(key, key_commit::need::fence, request, {});
  return true;
}

// The call before it has then failed with an earlier claim, or is with a former owner. Its sender repeats both in their order.
bool would_pass_predecessor(const stored_key* key, const wire::Identity& identity) {
  if (identity.predecessor() == 0) return false;
  if (key == nullptr) return true;
  const auto last = key->last_sequences.find(identity.sender());
  return last == key->last_sequences.end() || last->second < identity.predecessor();
}

void note_sequence(stored_key& key, const wire::Identity& identity) {
  if (identity.sequence() == 0) return;
  if (key.last_sequences.size() > kept_requests::max_senders) key.last_sequences.clear();
  std::uint64_t& last = key.last_sequences[identity.sender()];
  last = std::max(last, identity.sequence());
}

}  // namespace

stored_keys::stored_keys(cluster_parts parts, std::string service, const call_slots& slots,
                         memory_keys& in_memory)
    : parts_(parts), service_(std::move(service)), slots_(slots), in_memory_(in_memory) {}

// A key may outlive this object in a callback, but its memory and the callbacks of its requests must not.
stored_keys::~stored_keys() {
  for (const key_ptr& key : by_use_) *key = {};
}

void stored_keys::configure(key_limits limits) {
  drop_all();
  limits_ = std::move(limits);
}

bool stored_keys::owns(const std::string& key) const {
  const auto* placement = parts_.directory.find(service_);
  const provider* found = placement == nullptr ? nullptr : owner_of(key, placement->owners);
  return found != nullptr && found->node->is_self && stores_keys(*found);
}

bool stored_keys::others_have_settled() const {
  const auto* placement = parts_.directory.find(service_);
  return placement != nullptr && placement->others_have_settled;
}

error stored_keys::check_owner(const stored_key& key) const {
  return owns(key.name) ? parts_.members.check_writing() : moving_key();
}

key_outbox::window_size stored_keys::outbox_window() const {
  constexpr std::uint32_t min_sends = 64;
  return {std::max(limits_.max_outbox, min_sends), parts_.context.settings.message_limit_bytes / 2};
}

void stored_keys::apply_placement() {
  const auto* placement = parts_.directory.find(service_);
  const std::uint64_t hash = placement == nullptr ? 0 : placement->hash;
  if (std::exchange(placement_hash_, hash) == hash) return;
  search_.hurry();
  if (parts_.context.clock.knows_outdated_scale()) search_.find_outdated_timers();
  for (const key_ptr& key : std::vector(by_use_.begin(), by_use_.end())) {
    if (!owns(key->name)) advance(key);
  }
}

void stored_keys::forget_all() {
  drop_all();
  search_.hurry();
}

void stored_keys::apply_clock() {
  for (const key_ptr& key : by_use_) {
    if (key->is_serving() && key->claim->has_work_row)
      deliveries_.add(key->name, {.lease = {}, .needs_upkeep = true});
  }
  search_.find_outdated_timers();
}

void stored_keys::tick() {
  constexpr std::size_t max_kept_bytes = 256U << 20U;
  const auto is_idle = [this](const stored_key& key) {
    return limits_.idle_time > duration{0} && !key.is_delivering() &&
           parts_.context.now - key.used >= limits_.idle_time;
  };
  while (!by_use_.empty() && !least_used().is_busy() &&
         (kept_bytes_ > max_kept_bytes || is_idle(least_used())))
    drop(by_use_.front());
  search_.tick();
  deliveries_.tick();
}

void stored_keys::count_kept_bytes(stored_key& key) {
  kept_bytes_ -= std::exchange(
      key.counted_bytes,
      key.claim->requests.bytes() + key.claim->outbox.window_bytes() + key.claim->watches.bytes());
  kept_bytes_ += key.counted_bytes;
}

key_ptr stored_keys::find(std::string_view name) const {
  const auto found = by_name_.find(name);
  return found == by_name_.end() ? nullptr : found->second;
}

key_ptr stored_keys::use(const std::string& name, bool ignores_limit) {
  key_ptr key = find(name);
  // The lease of a vacant key may have expired.
  if (key && is_vacant(*key) && parts_.context.now >= key->claim->trusted_until)
    drop(std::exchange(key, nullptr));
  if (!key) {
    const bool is_full = size() >= limits_.max_keys;
    if (is_full && !least_used().is_busy()) {
      drop(by_use_.front());
    } else if (is_full && !ignores_limit) {
      return nullptr;
    }
    key = std::make_shared<stored_key>(stored_key{name});
    key->position = by_use_.insert(by_use_.end(), key);
    by_name_.emplace(key->name, key);
  }
  by_use_.splice(by_use_.end(), by_use_, key->position);
  key->used = parts_.context.now;
  return key;
}

void stored_keys::drop_all() {
  while (!by_use_.empty()) drop(by_use_.front());
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the argument may be an element that is erased
void stored_keys::drop(key_ptr key, const std::string& reason) {
  if (key->reached == stored_key::stage::ended) return;
  time_point next_timer = time_point::max();
  const bool is_known =
      key->is_serving() && key->claim->version == key->claim->committed_version &&
      key->memory->use([&](const key_record& record) { next_timer = first_due(record.timers); });
  deliveries_.forget(key->name, next_timer);
  if (key->is_serving() && key->claim->has_work_row && (!is_known || key->has_commit()))
    deliveries_.review_later(key->name);
  key->reached = stored_key::stage::ended;
  by_use_.erase(key->position);
  by_name_.erase(key->name);
  kept_bytes_ -= key->counted_bytes;
  key->next.outputs.clear();
  if (key->memory) key->memory->clear();
  if (key->running == key_commit::need::nothing) key->memory.reset();
  key->arrivals.splice(key->arrivals.begin(), key->repetitions);
  commits_.abandon(*key, reason);
  if (const request_ptr timer = std::exchange(key->ringing, nullptr))
    answer(*key, timer, misrouted(reason));
  for (const request_ptr& request : std::exchange(key->arrivals, {}))
    request->done(misrouted(reason));
}

void stored_keys::submit(arriving_call&& arriving, reply_callback done) {
  const wire::Call& call = arriving.call;
  if (!call.handovers().empty())
    return adopt_all(std::move(arriving.call), arriving.deadline, std::move(done));
  // No link has checked a call of this node.
  if (call.payload().size() > parts_.context.settings.message_limit_bytes) {
    limits_.count_rejection();
    return done(
        rejected({errc::too_large, "the message is larger than cluster.message_limit_bytes"}));
  }
  if (would_pass_predecessor(find(call.key()).get(), call.identity()))
    return done(misrouted("an earlier call to the key is being repeated"));
  if (const key_ptr key = use(call.key())) {
    note_sequence(*key, call.identity());
    return add_request(key, request_for(std::move(arriving), std::move(done)));
  }
  limits_.count_rejection();
  done(rejected(
      over_limit(concat({"the service '", service_, "' has as many keys as max_keys allows"}))));
}

// The limit of keys does not hold, because that of watches bounds these requests.
void stored_keys::remove_watches(const wire::Watch& watch, reply_callback done) {
  const auto request = std::make_shared<stored_request>(
      stored_request{.kind = turn_kind::upkeep, .done = std::move(done)});
  const key_ptr key = use(watch.watcher().key(), true);
  if (key->is_serving()) {  // By the turn of the upkeep, a handler may have watched again.
    key->claim->watches.remove(watch_row(watch));
  } else {
    request->identity.sent.set_watch(watch_row(watch));
  }
  add_request(key, request);
}

void stored_keys::update_watch(const wire::Watch& watch) {
  const key_ptr key = find(watch.watcher().key());
  if (!key || !key->is_serving()) return;
  key->claim->watches.update(watch);
  if (key->claim->note_watches()) deliveries_.review(*key);
}

void stored_keys::adopt_all(wire::Call&& call, time_point deadline, reply_callback done) {
  const auto adopt = [&](wire::KeyHandover moved, reply_callback adopted) {
    // The limit does not hold for a handover, or its state would be lost. The cluster as a whole stays bounded.
    const key_ptr key = use(moved.key(), true);
    arriving_call arriving{.call = {}, .deadline = deadline};
    arriving.call.set_priority(wire::Call::URGENT);
    *arriving.call.add_handovers() = std::move(moved);
    key->arrivals.push_front(request_for(std::move(arriving), std::move(adopted)));
    advance(key);
  };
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
    adopt(std::move(moved), std::move(count));
  }
}

void stored_keys::add_request(const key_ptr& key, request_ptr request) {
  const std::size_t waiting = key->arrivals.size() + key->repetitions.size();
  if (waiting > 0 && may_shed(*request) &&
      !slots_.is_fair(waiting, waiting * request->arrived.call.payload().size())) {
    return reject(*key, *request,
                  over_limit("as many requests wait for this key as may (cluster.max_calls)",
                             std::chrono::milliseconds(100)));
  }
  // No twin may come between two sends of a batch, of which the second rests on the first.
  const auto place =
      request->arrived.follows_accepted ? key->arrivals.begin() : key->arrivals.end();
  key->arrivals.insert(place, std::move(request));
  advance(key);
}

void stored_keys::reject(const stored_key& key, const stored_request& request,
                         const error& reason) {
  troubles().count_failure(key.name, reason.code);
  if (request.kind == turn_kind::call && request.identity.sent.outbox().empty())
    limits_.count_rejection();
  request.done(rejected(reason));
}

void stored_keys::close(stored_key& key, stored_request& request) {
  if (!std::exchange(request.is_open, false)) return;
  for (const request_identity::mark& mark : request.identity.marks()) {
    if (mark != request_identity::mark()) key.open_marks.erase(key.open_marks.find(mark));
  }
  --key.open;
  key.arrivals.splice(key.arrivals.begin(), key.repetitions);
}

void stored_keys::answer(stored_key& key, const request_ptr& request, wire::Reply&& reply) {
  close(key, *request);
  if (key.holder == request) key.holder.reset();
  std::exchange(request->done, {})(std::move(reply));
}

// Between two turns a key that belongs elsewhere stays held, so that the rest of its mailbox goes back.
void stored_keys::advance(const key_ptr& key) {
  if (key->reached == stored_key::stage::ended && key->running == key_commit::need::nothing)
    key->memory.reset();
  admit_arrivals(key);
  if (key->reached == stored_key::stage::unclaimed) return drop(key);
  if (key->is_serving()) commits_.begin(key);
  const bool may_go_on = key->is_held && !key->holder;
  if (!key->is_serving() || (!may_go_on && key->open > 0)) return;
  if (const error problem = check_owner(*key)) {
    if (!key->has_commit()) drop(key, problem.text);
    return;
  }
  if (!key->is_busy() && !key->claim->has_record && key->claim->outbox.is_idle()) return drop(key);
  if (!may_go_on) return;
  key->is_held = false;
  key->memory->release();
}

void stored_keys::admit_arrivals(const key_ptr& key) {
  using stage = stored_key::stage;
  while (!key->arrivals.empty() && (key->is_serving() || key->reached == stage::unclaimed)) {
    const error problem = check_owner(*key);
    if (!problem && !key->is_serving()) return claim(key);
    if (!problem && waits_for_lookup(*key, *key->arrivals.front()))
      return look_up_arrivals(*this, key);
    const request_ptr request = std::move(key->arrivals.front());
    key->arrivals.pop_front();
    problem ? request->done(misrouted(problem.text)) : admit(key, request);
  }
}

void stored_keys::claim(const key_ptr& key) {
  key->reached = stored_key::stage::loading;
  auto claimed = [this, key, start = parts_.context.now](result<store_response> response) {
    if (key->reached == stored_key::stage::ended) return;
    const error problem = response ? load(key, *std::move(response), start) : response.error();
    if (!problem) return;
    const std::list<request_ptr> failed = std::exchange(key->arrivals, {});
    drop(key);
    for (const request_ptr& request : failed) reject(*key, *request, as_error_of_store(problem));
  };
  parts_.context.store.execute(
      {.kind = store_request::action::claim_key, .lease = lease_of(service_, key->name)},
      then_advance(key, std::move(claimed)));
}

error stored_keys::load(const key_ptr& key, store_response stored, time_point start) {
  key_load order;
  result<key_claim> claim = key_claim::load(std::move(stored), parts_.context, order.record);
  if (!claim) return claim.error();
  if (in_memory_.memory() == nullptr) return moving_key();
  key->claim = std::make_unique<key_claim>(*std::move(claim));
  key->claim->trusted_until = start + key_commits::claim_trust_time;
  order.done = then_advance(key, [this, key](bool is_loaded) {
    if (key->reached == stored_key::stage::ended) return;
    if (!is_loaded) return drop(key, moving_key().text);
    key->reached = stored_key::stage::serving;
    count_kept_bytes(*key);
    deliveries_.review(*key);
  });
  // The key owns these two.
  order.on_due_timer = [this, weak = std::weak_ptr(key)](std::uint32_t attempts, bool has_reason) {
    const key_ptr alive = weak.lock();
    if (!alive) return;
    alive->due = {attempts, has_reason};
    deliveries_.review(*alive);
    deliveries_.begin_waiting();
  };
  order.on_timer_end = [this, weak = std::weak_ptr(key)](wire::Reply&& reply, key_turn&& turn) {
    const key_ptr alive = weak.lock();
    if (!alive || !alive->ringing) return;
    commits_.end_turn(alive, std::exchange(alive->ringing, {}), std::move(reply), std::move(turn));
    advance(alive);
    deliveries_.begin_waiting();
  };
  key->memory = in_memory_.memory()->load(key->name, std::move(order));
  return {};
}

// The handler gets less time, so that its commit ends by the deadline.
error stored_keys::check_limits(const stored_key& key, stored_request& request) const {
  if (error problem = key.claim->requests.check_room(request.identity, limits_.max_remembered_bytes,
                                                     parts_.context.wall_clock_ms()))
    return problem;
  const duration commit_time = commits_.usual_time();
  const duration remaining = request.arrived.deadline - parts_.context.now;
  if (remaining <= duration{0}) {
    return caused_by(failure_cause::limit,
                     {errc::deadline_exceeded, "earlier requests for the key took too long"});
  }
  if (may_shed(request) && remaining < commit_time)
    return over_limit("the store could not confirm the request by its deadline", commit_time);
  request.arrived.deadline -= std::min(2 * commit_time, std::max(commit_time / 2, remaining / 4));
  return {};
}

void stored_keys::admit(const key_ptr& key, const request_ptr& request) {
  const wire::Call& call = request->arrived.call;
  if (!key->claim->has_state && call.handovers().empty() && !others_have_settled())
    return request->done(misrouted(moving_key().text));
  if (request->arrived.cancel.stop_requested())
    return request->done(rejected({errc::cancelled, "the call was cancelled"}));
  if (has_open_twin(*key, *request)) return key->repetitions.push_back(request);
  ++key->open;
  request->is_open = true;
  for (const request_identity::mark& mark : request->identity.marks()) {
    if (mark != request_identity::mark()) key->open_marks.insert(mark);
  }
  if (request->kind != turn_kind::call) return run_own(key, request);
  if (answers_without_handler(key, request)) return;
  if (const error problem = check_limits(*key, *request)) {
    return reject(
        *key,
        {.done = std::bind_front(answer, std::ref(*key), request), .identity = request->identity},
        problem);
  }
  if (!is_message(call)) {
    // NOLINTNEXTLINE(clang-analyzer-cplusplus.NewDeleteLeaks): it loses track of a std::function
    return hold(key, request, [this, key, request] { execute_order(*this, key, request); });
  }
  const wire::Identity& sent = request->identity.sent;
  if (sent.outbox().empty()) return run(key, request);
  const kept_requests& kept = key->claim->requests;
  request->identity.outbox_row = kept.recent_outbox_row(sent);
  const bool is_new = request->arrived.follows_accepted || kept.is_surely_new_send(sent);
  is_new ? run(key, request) : run_unless_delivered(key, request);
}

bool stored_keys::answers_without_handler(const key_ptr& key, const request_ptr& request) {
  const std::uint64_t generation = parts_.context.store_generation;
  const std::uint64_t of_sender = request->identity.sent.store_generation();
  // Either node may be the one that has not noticed. The sender tries again.
  const bool is_from_other_generation = of_sender != 0 && of_sender != generation;
  std::optional<wire::Reply> reply =
      is_from_other_generation
          ? rejected(as_error_of_store({errc::unavailable, new_generation_text}))
          : key->claim->requests.find(request->identity);
  if (!reply) return drops_needless_notice(*key, request);
  if (is_from_other_generation || (!reply->not_run() && generation != 0)) {
    commits_.confirm_generation(key, request, *std::move(reply));
  } else {
    answer(*key, request, *std::move(reply));
  }
  return true;
}

void stored_keys::hold(const key_ptr& key, const request_ptr& request,
                       std::function<void()> proceed) {
  key->memory->hold(
      then_advance(key, [this, key, request, proceed = std::move(proceed)](bool is_held) {
        if (!is_held) drop(key);
        if (!key->is_serving()) return answer(*key, request, misrouted(moving_key().text));
        key->is_held = true;
        key->holder = request;
        proceed();
      }));
}

// A running handler has a copy of the timers, so a correction of the clock must wait for it.
void stored_keys::run_own(const key_ptr& key, const request_ptr& request) {
  if (key->claim->inherited.needs_update(parts_.context.clock)) {
    // NOLINTNEXTLINE(clang-analyzer-cplusplus.NewDeleteLeaks): it loses track of a std::function
    return hold(key, request, [this, key, request] {
      key->holder.reset();
      if (key->memory->use(
              [&](key_record& record) { key->claim->apply_clock(record, parts_.context); }))
        return run_own(key, request);
      drop(key);
      answer(*key, request, misrouted(moving_key().text));
    });
  }
  if (request->kind == turn_kind::upkeep) return commits_.keep_up(key, request);
  key->due.reset();
  key->ringing = request;
  if (!key->memory->ring()) drop(key);
}

// If another owner changes the row after this read, the commit is fenced.
void stored_keys::run_unless_delivered(const key_ptr& key, const request_ptr& request) {
  auto proceed = [this, key, request](const result<store_response>& response) {
    if (!key->is_serving()) return answer(*key, request, misrouted(moving_key().text));
    if (!response) return answer(*key, request, rejected(as_error_of_store(response.error())));
    const key_rows& rows = response->rows;
    request_identity& identity = request->identity;
    identity.outbox_row = rows.empty() ? "" : rows.begin()->second;
    auto reply = kept_requests::find_send(identity.sent, identity.outbox_row);
    if (!reply) return run(key, request);
    if (key->claim->has_state) return answer(*key, request, *std::move(reply));
    // The retention of a vacant key begins again, because further attempts may be under way.
    key_commits::add(*key, key_commit::need::write, request, *std::move(reply));
  };
  parts_.context.store.execute({.kind = store_request::action::read_rows,
                                .lease = lease_of(service_, key->name),
                                .names = {kept_requests::outbox_row(request->identity.sent)}},
                               then_advance(key, std::move(proceed)));
}

void stored_keys::run(const key_ptr& key, const request_ptr& request) {
  key->memory->call({request, &request->arrived},
                    then_advance(key, [this, key, request](wire::Reply&& reply, key_turn&& turn) {
                      commits_.end_turn(key, request, std::move(reply), std::move(turn));
                    }));
}

}  // namespace troupe::cluster
