#include "actors/cluster/entities/deliveries.hpp"

#include <troupe/time_limit.hpp>

#include <algorithm>
#include <bit>
#include <utility>

#include "actors/cluster/entities/stored_keys.hpp"
#include "actors/cluster/entities/timer_rules.hpp"
#include "actors/cluster/membership/store_watch.hpp"

namespace troupe::cluster {
namespace {

constexpr std::size_t slots_for_sends = 64;  // at first
constexpr std::size_t min_slots_for_sends = 8;
constexpr std::size_t max_slots_for_sends = 512;
constexpr duration max_send_wait = std::chrono::milliseconds(100);
constexpr std::size_t slots_for_turns = 32;
constexpr duration min_wake_period = std::chrono::milliseconds(1);
constexpr std::size_t max_waiting_names =
    100'000;  // in a lane; in the schedule, beyond the keys in memory
constexpr std::size_t max_lanes = 1024;
constexpr duration lane_period = std::chrono::seconds(1);
constexpr std::uint32_t quiet_failures = 7;  // They take about as long as a change of the owners.

void report_failed_send(key_troubles& troubles, stored_key& key, key_outbox::receiver& target,
                        const error& problem, const std::function<void(std::string_view)>& warn) {
  const bool has_doubled = std::has_single_bit(target.failures);
  if (target.failures >= lasting_failures && has_doubled)
    key.claim->outbox.set_reason(target, reason_to_keep(problem));
  if (target.failures <= quiet_failures) return;
  troubles.count_failure(key.name, errc::unavailable);
  if (has_doubled) warn("outbox_request_failed");
}

void adapt_batch_size(key_outbox::receiver* target, std::size_t tried, std::size_t sent) {
  if (target != nullptr) target->batch_size = tried < sent ? 2 * tried : SIZE_MAX;
}

}  // namespace

// Only the reason outlasts a claim.
deliveries::record deliveries::record_of(std::uint32_t failures, bool has_reason) {
  if (failures == 0) return has_reason ? record::keeps_failing : record::untried;
  return failures < lasting_failures ? record::failed : record::keeps_failing;
}

deliveries::lane_id deliveries::lane_of(const key_outbox::receiver& target) {
  return {turn_kind::call, record_of(target.failures, !target.first().reason().empty()),
          target.first().service()};
}

// This and the next return when the key must be reviewed again.
time_point deliveries::enqueue(const lane_id& id, const std::string& name) {
  const time_point later = parts_.context.now + max_work_pause;
  if (lanes_.size() >= max_lanes && !lanes_.contains(id) && id.kind == turn_kind::call &&
      parts_.directory.find(id.receiver) == nullptr)
    return later;
  const auto [found, is_new] = lanes_.try_emplace(id);
  lane& queue = found->second;
  if (is_new) {
    queue.round = ++last_round_;
    queue.slots = id.kind == turn_kind::call ? slots_for_sends : slots_for_turns;
  }
  if (queue.waiting.size() >= max_waiting_names) return later;
  if (queue.names.insert(name).second) queue.waiting.push_back(name);
  return time_point::max();
}

// Removals wait for the next tick, so that one write takes many.
time_point deliveries::review_outbox(const stored_key& key) {
  const time_point now = parts_.context.now;
  key_outbox& outbox = key.claim->outbox;
  time_point next = outbox.has_changes() ? now : time_point::max();
  for (const key_outbox::receiver* target : outbox.free_receivers())
    next =
        std::min(next, target->retry > now ? target->retry : enqueue(lane_of(*target), key.name));
  if (!key.awaits_upkeep && !key.has_write() && outbox.is_held_up(keys_.outbox_window()))
    next = std::min(next, enqueue({turn_kind::upkeep}, key.name));
  return next;
}

void deliveries::review(stored_key& key) {
  if (!key.is_serving()) return;
  time_point next = review_outbox(key);
  if (key.due && !key.awaits_timer) {
    const record history = record_of(key.due->attempts, key.due->has_reason);
    next = std::min(next, enqueue({turn_kind::timer, history}, key.name));
  }
  set_review(key.name, at_next_tick(next));
}

void deliveries::set_review(const std::string& name, time_point due) {
  if (due == time_point::max()) {
    if (auto former = reviews_.extract(name)) schedule_.remove(former.mapped());
    return;
  }
  auto& [kept_name, planned] = *reviews_.try_emplace(name).first;
  planned.name = &kept_name;
  schedule_.set(planned, planned.due = due);
  request_wake();
}

time_point deliveries::review_of(const std::string& name) const {
  const auto found = reviews_.find(name);
  return found == reviews_.end() ? time_point::max() : found->second.due;
}

bool deliveries::may_plan() const { return schedule_.size() < keys_.size() + max_waiting_names; }

// A wake takes what was due before it.
time_point deliveries::at_next_tick(time_point due) const {
  if (due == time_point::max()) return due;
  const duration period = parts_.context.interval / 2;
  return due + period - (due - last_tick_) % period - duration(1);
}

void deliveries::request_wake() const {
  if (const time_point due = schedule_.next_due(); due != time_point::max())
    parts_.context.wake_keys_by(std::max(due + duration(1), last_wake_ + min_wake_period));
}

void deliveries::review_later(const std::string& name) {
  if (may_plan() || keys_.find(name))
    set_review(name, std::min(review_of(name), parts_.context.now + lane_period));
}

void deliveries::add(const std::string& name, const due_key& found) {
  for (const auto& [receiver, is_failing] : found.receivers)
    std::ignore = enqueue(
        {turn_kind::call, is_failing ? record::keeps_failing : record::untried, receiver}, name);
  if (found.needs_upkeep) std::ignore = enqueue({turn_kind::upkeep}, name);
  const cluster_context& context = parts_.context;
  for (const auto& [scale, due_ms] : found.timers_ms) {
    const time_point due = context.clock.local_time(due_ms, scale, context.now);
    if (due <= context.now + 2 * search_period && may_plan())
      set_review(name, std::min(review_of(name), due));
  }
}

void deliveries::forget(const std::string& name, time_point next_timer) {
  const time_point due = std::min(review_of(name), next_timer);
  const bool precedes_search = due < parts_.context.now + 2 * search_period;
  set_review(name, precedes_search && may_plan() ? due : time_point::max());
}

void deliveries::review_lanes() {
  const time_point now = parts_.context.now;
  const bool is_next_second = now >= next_second_;
  if (is_next_second) next_second_ = now + lane_period;
  for (auto& [id, queue] : lanes_) {
    if (is_next_second) queue.failed = 0;
    if (now - queue.last_start < lane_period) continue;
    queue.open = 0;  // Work that hangs stops counting, so that other work can begin.
    queue.round = ++last_round_;
  }
  std::erase_if(lanes_, [](const auto& named) {
    return named.second.waiting.size() + named.second.open + named.second.failed == 0;
  });
}

void deliveries::tick() {
  last_tick_ = parts_.context.now;
  review_lanes();
  wake();
}

void deliveries::wake() {
  const time_point now = last_wake_ = parts_.context.now;
  while (const planned_review* const due = schedule_.take_due(now - duration(1))) {
    const std::string name = std::move(reviews_.extract(*due->name).key());
    const key_ptr key = keys_.find(name);
    if (!key || !key->is_serving()) {
      std::ignore = enqueue({turn_kind::timer}, name);  // Its claim shows what is due.
      continue;
    }
    review(*key);
    if (key->claim->outbox.has_changes() && !key->has_write())
      std::ignore = enqueue({turn_kind::upkeep}, name);
  }
  request_wake();
  begin_waiting();
}

void deliveries::begin_waiting() {
  if (std::exchange(is_beginning_, true)) return;
  for (bool has_begun = true; std::exchange(has_begun, false);) {
    for (auto& [id, queue] : lanes_) {
      if (queue.waiting.empty() || queue.open + queue.failed >= queue.slots) continue;
      if (id.kind == turn_kind::call && !has_lately_seen_store(parts_.context)) {
        check_store();
        continue;
      }
      const std::string name = std::move(queue.waiting.front());
      queue.waiting.pop_front();
      queue.names.erase(name);
      begin(id, name);
      has_begun = true;
    }
  }
  is_beginning_ = false;
}

void deliveries::check_store() {
  if (parts_.context.now < next_store_check_) return;
  next_store_check_ = time_point::max();
  parts_.context.store.execute(generation_check(), [this](const result<store_response>& response) {
    next_store_check_ = parts_.context.now + (response ? duration{0} : lane_period);
    begin_waiting();
  });
}

deliveries::slot deliveries::acquire(const lane_id& id) {
  lane& queue = lanes_.at(id);
  ++queue.open;
  queue.last_start = parts_.context.now;
  return {id, queue.round};
}

void deliveries::release(const slot& taken, bool has_failed) {
  const auto found = lanes_.find(taken.id);
  if (found == lanes_.end() || found->second.round != taken.round) return;
  --found->second.open;
  if (has_failed && taken.id.history == record::keeps_failing) ++found->second.failed;
}

// A send holds its receiving key while it waits for a worker, and so delays each call to that key.
void deliveries::pace(const lane_id& id, const wire::ServiceLoad& receiver, duration elapsed,
                      bool has_succeeded) {
  const auto found = lanes_.find(id);
  if (found == lanes_.end()) return;
  std::size_t& slots = found->second.slots;
  const bool is_slow = elapsed > max_send_wait;
  // The sends of all lanes share the slots of the node with its callers.
  const std::size_t most = std::clamp<std::size_t>(parts_.context.settings.max_calls / 16,
                                                   slots_for_sends, max_slots_for_sends);
  if (is_slow && receiver.calls() > 2 * receiver.workers()) {
    slots = std::max(std::min(slots, slots_for_sends + 1) - 1, min_slots_for_sends);
  } else if (slots < slots_for_sends || (!is_slow && has_succeeded && slots < most)) {
    ++slots;
  }
}

void deliveries::begin(const lane_id& id, const std::string& name) {
  if (!keys_.find(name)) {
    if (!keys_.owns(name)) return;
    // Keys that push each other out of the memory would never finish.
    if (keys_.size() >= keys_.limits().max_keys && keys_.least_used().is_delivering())
      return review_later(name);
  }
  const auto key = keys_.use(name);
  if (!key) return review_later(name);
  const bool may_send = key->is_serving() && parts_.context.now < key->claim->trusted_until;
  if (id.kind == turn_kind::call && may_send) return begin_send(id, key);
  begin_turn(id, key);
}

void deliveries::begin_turn(const lane_id& id, const key_ptr& key) {
  const bool is_timer = id.kind == turn_kind::timer;
  bool stored_key::* const awaits =
      is_timer ? &stored_key::awaits_timer : &stored_key::awaits_upkeep;
  if (std::exchange((*key).*awaits, true)) return;
  // The key owns this request, so a strong pointer would leak both if the table ends first.
  auto done = [this, awaits, weak_key = std::weak_ptr(key),
               taken = acquire(id)](const wire::Reply& reply) {
    const error problem = error_in(reply);
    release(taken, static_cast<bool>(problem));
    const auto served = weak_key.lock();
    if (!served) return;
    (*served).*awaits = false;
    if (reply.misrouted() || is_caused_by(failure_cause::store, problem) ||
        (!served->is_serving() && problem))
      return review_later(served->name);
    review(*served);
    // It was loaded for a send, and might leave the memory again during another wait.
    if (served->is_serving() && next_receiver(taken.id, *served) != nullptr &&
        lanes_.contains(taken.id))
      lanes_.at(taken.id).waiting.push_front(served->name);
  };
  keys_.add_request(
      key, std::make_shared<stored_request>(stored_request{
               .kind = is_timer ? turn_kind::timer : turn_kind::upkeep, .done = std::move(done)}));
}

// The one that has waited longest for its attempt.
key_outbox::receiver* deliveries::next_receiver(const lane_id& id, const stored_key& key) const {
  const auto rank = [](const key_outbox::receiver* each) {
    return std::pair(each->retry, each->first().position());
  };
  key_outbox::receiver* next = nullptr;
  for (key_outbox::receiver* target : key.claim->outbox.free_receivers()) {
    if (target->retry <= parts_.context.now && (next == nullptr || rank(target) < rank(next)) &&
        lane_of(*target) == id)
      next = target;
  }
  return next;
}

void deliveries::begin_send(const lane_id& id, const key_ptr& key) {
  key_outbox::receiver* target = next_receiver(id, *key);
  if (target == nullptr) return;
  target->is_open = true;
  // What has failed goes alone, so that it is known which one fails.
  const std::size_t max_count =
      id.history == record::untried ? std::min(target->batch_size, max_batch_sends) : 1;
  const std::vector<const key_outbox::send*> sends =
      key->claim->outbox.next_sends(*target, max_count);
  outbox_call prepared = make_outbox_call(parts_, keys_.service(), key->name, sends);
  open_send sent{key, {sends[0]->service(), sends[0]->key()}, prepared.receiver};
  for (std::size_t index = 0; index < prepared.count; ++index)
    sent.positions.push_back(sends[index]->position());
  auto done = [this, taken = acquire(id), start = parts_.context.now,
               sent = std::move(sent)](const wire::Reply& reply) {
    const bool has_failed = !reply.error_code().empty() || reply.batch().has_failure();
    release(taken, has_failed);
    pace(taken.id, reply.load(), parts_.context.now - start, !has_failed);
    end_sends(sent, reply);
    begin_waiting();
  };
  if (prepared.problem) return done(rejected(prepared.problem));
  prepared.call.mutable_identity()->set_outbox_given_up(key->claim->requests.given_up());
  review(*key);
  set_origin(prepared.call, {.source = detail::call_origin::kind::outbox,
                             .is_repeated = id.history != record::untried});
  const duration time = std::max(work_attempt_time, prepared.deadline) +
                        (prepared.count > 1 ? batch_reply_time : duration{0});
  parts_.calls.start({.call = std::move(prepared.call),
                      .deadline = parts_.context.now + time,
                      .done = std::move(done),
                      .has_one_attempt = true});
}

// An error of a whole batch is no word on its first send.
void deliveries::end_sends(const open_send& sent, const wire::Reply& reply) {
  stored_key& key = *sent.key;
  if (!key.is_serving()) return review_later(key.name);
  const wire::BatchOutcome& outcome = reply.batch();
  const std::size_t tried = std::size_t{outcome.succeeded()} + (outcome.has_failure() ? 1 : 0);
  if (sent.positions.size() == 1) {
    end_send(sent, 0, reply, is_refusal_by(sent.receiver, error_in(reply)));
  } else if (tried == 0 || tried > sent.positions.size()) {
    const error unfit{errc::internal, "its receiver has confirmed other sends than it was given"};
    end_send(sent, 0, reply.error_code().empty() ? failure(unfit) : reply, false);
  } else {
    adapt_batch_size(key.claim->outbox.find(sent.target, sent.positions[0]), tried,
                     sent.positions.size());
    for (std::size_t index = 0; index < tried; ++index) {
      const wire::Reply& own =
          index < outcome.succeeded() ? wire::Reply::default_instance() : outcome.failure();
      end_send(sent, index, own, is_refusal_by(sent.receiver, error_in(own)));
    }
  }
  review(key);
}

void deliveries::end_send(const open_send& sent, std::size_t index, const wire::Reply& reply,
                          bool is_refusal) {
  stored_key& key = *sent.key;
  key_outbox& outbox = key.claim->outbox;
  key_outbox::receiver* target = outbox.find(sent.target, sent.positions[index]);
  if (target == nullptr) return;
  const cluster_context& context = parts_.context;
  const error problem = error_in(reply);
  const auto warn = [&](std::string_view event_name) {
    context.log.warn(
        event_name,
        {{"service", keys_.service()}, {"receiver", sent.target.first}, {"reason", problem.text}});
  };
  const std::uint32_t failures = target->failures =
      !problem || is_refusal ? 0 : target->failures + 1;
  target->lacks_room = is_caused_by(failure_cause::limit, problem);
  const time_point sent_time =
      context.clock.local_time(target->first().sent_ms(), target->first().scale(), context.now);
  // Both keys are full, and the other waits for room too, so this may be a cycle.
  const bool is_jammed = reply.backlog_full() && outbox.size() >= key.claim->full_size;
  if (!problem || (reply.has_cause() && is_caused_by(failure_cause::quarantine, problem))) {
    outbox.remove_first(sent.target);
  } else if (is_refusal || (is_jammed && failures > quiet_failures) ||
             gives_up(failures, context.now - sent_time, keys_.limits().give_up_after)) {
    warn("outbox_request_refused");
    if (!is_refusal) {
      key.claim->requests.note_given_up(target->first().position());
      outbox.keep_identity_of_first(*target);
    }
    outbox.give_up_first(sent.target, reason_to_keep(problem), context.wall_clock_ms());
  } else {
    target->is_open = false;
    target->retry = context.now + pause_after(failures, problem);
    report_failed_send(keys_.troubles(), key, *target, problem, warn);
  }
}

}  // namespace troupe::cluster
