#include "actors/cluster/keys/deliveries.hpp"

#include <troupe/time_limit.hpp>

#include <algorithm>
#include <bit>
#include <utility>

#include "actors/cluster/keys/key_table.hpp"
#include "actors/cluster/keys/timer_rules.hpp"
#include "actors/cluster/store_watch.hpp"

namespace troupe::cluster {
namespace {

constexpr std::size_t slots_for_sends = 64;
constexpr std::size_t min_slots_for_sends = 8;
constexpr duration max_send_wait = std::chrono::milliseconds(100);
constexpr std::size_t slots_for_turns = 32;
constexpr duration min_wake_period = std::chrono::milliseconds(1);
constexpr std::size_t max_waiting_names =
    100'000;  // in a lane; in the schedule, beyond the keys in memory
constexpr std::size_t max_lanes = 1024;
constexpr duration lane_period = std::chrono::seconds(1);
constexpr std::uint32_t quiet_failures = 7;  // They take about as long as a change of the owners.

void report_failed_send(key_troubles& troubles, key_entry& key, key_outbox::receiver& target,
                        const error& problem, const std::function<void(std::string_view)>& warn) {
  const bool has_doubled = std::has_single_bit(target.failures);
  if (target.failures >= lasting_failures && has_doubled)
    key.claim->outbox.set_reason(target, reason_to_keep(problem));
  if (target.failures <= quiet_failures) return;
  troubles.count_failure(key.name, errc::unavailable);
  if (has_doubled) warn("outbox_request_failed");
}

}  // namespace

// Only the reason outlasts a claim.
deliveries::record deliveries::record_of(std::uint32_t failures, const std::string& reason) {
  if (failures == 0) return reason.empty() ? record::untried : record::keeps_failing;
  return failures < lasting_failures ? record::failed : record::keeps_failing;
}

deliveries::lane_id deliveries::lane_of(const key_outbox::receiver& target) {
  return {turn_kind::call, record_of(target.failures, target.first().reason()),
          target.first().service()};
}

// This and the next two return when the key must be reviewed again.
time_point deliveries::enqueue(const lane_id& id, const std::string& name) {
  const time_point later = parts_.context.now + max_work_pause;
  if (lanes_.size() >= max_lanes && !lanes_.contains(id) && id.kind == turn_kind::call &&
      parts_.directory.find(id.receiver) == nullptr)
    return later;
  const auto [found, is_new] = lanes_.try_emplace(id);
  lane& queue = found->second;
  if (is_new) queue.round = ++last_round_;
  if (queue.waiting.size() >= max_waiting_names) return later;
  if (queue.names.insert(name).second) queue.waiting.push_back(name);
  return time_point::max();
}

// What was set since the last wake waits for the next, so that no timer keeps its key busy by itself.
time_point deliveries::review_timers(const key_entry& key) {
  time_point next = time_point::max();
  if (key.awaits_timer) return next;
  for (const auto& [name, timer] : key.state.timers) {
    const time_point due = next_run_of(timer);
    next = std::min(
        next, due >= last_wake_
                  ? due
                  : enqueue({turn_kind::timer, record_of(timer.attempts, timer.reason)}, key.name));
  }
  return next;
}

// Removals wait for the next tick, so that one write takes many.
time_point deliveries::review_outbox(const key_entry& key) {
  const time_point now = parts_.context.now;
  key_outbox& outbox = key.claim->outbox;
  time_point next = outbox.has_changes() ? now : time_point::max();
  for (const key_outbox::receiver* target : outbox.free_receivers())
    next =
        std::min(next, target->retry > now ? target->retry : enqueue(lane_of(*target), key.name));
  if (!key.awaits_upkeep && outbox.is_held_up(keys_.outbox_window()))
    next = std::min(next, enqueue({turn_kind::upkeep}, key.name));
  return next;
}

void deliveries::review(key_entry& key) {
  if (key.is_dropped || !key.claim) return;
  const time_point next = review_timers(key);
  schedule_.set(key.name, std::min(next, at_next_tick(review_outbox(key))));
  request_wake();
}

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
  if (schedule_.size() < keys_.size() + max_waiting_names || keys_.entries().find(name))
    schedule_.bring_forward(name, parts_.context.now + lane_period);
}

void deliveries::add(const std::string& name, const due_key& found) {
  for (const auto& [receiver, is_failing] : found.receivers)
    std::ignore = enqueue(
        {turn_kind::call, is_failing ? record::keeps_failing : record::untried, receiver}, name);
  if (found.needs_upkeep) std::ignore = enqueue({turn_kind::upkeep}, name);
  const cluster_context& context = parts_.context;
  for (const auto& [scale, due_ms] : found.timers_ms) {
    const time_point due = context.clock.local_time(due_ms, scale, context.now);
    if (due <= context.now + 2 * search_period &&
        schedule_.size() < keys_.size() + max_waiting_names)
      schedule_.bring_forward(name, due);
  }
  request_wake();
}

void deliveries::forget(const std::string& name) {
  const bool precedes_search = schedule_.due_of(name) < parts_.context.now + 2 * search_period;
  if (!precedes_search || schedule_.size() >= keys_.size() + max_waiting_names)
    schedule_.set(name, time_point::max());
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
  while (const std::optional<std::string> name = schedule_.next(now - duration(1))) {
    const auto key = keys_.entries().find(*name);
    if (!key || !key->claim) {
      std::ignore = enqueue({turn_kind::timer}, *name);  // Its claim shows what is due.
      continue;
    }
    review(*key);
    // The commit of a timer takes the changes along.
    if (key->claim->outbox.has_changes() &&
        (now == last_tick_ || first_due(key->state.timers) > now))
      std::ignore = enqueue({turn_kind::upkeep}, *name);
  }
  request_wake();
  begin_waiting();
}

void deliveries::begin_waiting() {
  if (std::exchange(is_beginning_, true)) return;
  for (bool has_begun = true; std::exchange(has_begun, false);) {
    for (auto& [id, queue] : lanes_) {
      const std::size_t slots = id.kind == turn_kind::call ? slots_for_sends : slots_for_turns;
      if (queue.waiting.empty() || queue.open + queue.failed + queue.withheld >= slots) continue;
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
void deliveries::pace(const lane_id& id, const wire::ServiceLoad& receiver, duration elapsed) {
  const auto found = lanes_.find(id);
  if (found == lanes_.end()) return;
  std::size_t& withheld = found->second.withheld;
  if (elapsed > max_send_wait && receiver.calls() > 2 * receiver.workers()) {
    withheld = std::min(withheld + 1, slots_for_sends - min_slots_for_sends);
  } else if (withheld > 0) {
    --withheld;
  }
}

void deliveries::begin(const lane_id& id, const std::string& name) {
  if (!keys_.entries().find(name)) {
    if (!keys_.owns(name)) return;
    // Keys that push each other out of the memory would never finish.
    if (keys_.size() >= keys_.limits().max_keys && keys_.entries().by_use.front()->is_delivering())
      return review_later(name);
  }
  const auto key = keys_.use(name);
  if (!key) return review_later(name);
  const bool may_send = key->claim && parts_.context.now < key->claim->trusted_until;
  if (id.kind == turn_kind::call && may_send) return begin_send(id, key);
  begin_turn(id, key);
}

void deliveries::begin_turn(const lane_id& id, const std::shared_ptr<key_entry>& key) {
  const bool is_timer = id.kind == turn_kind::timer;
  bool key_entry::*const awaits = is_timer ? &key_entry::awaits_timer : &key_entry::awaits_upkeep;
  if (std::exchange((*key).*awaits, true)) return;
  // The key owns this request, so a strong pointer would leak both if the table ends first.
  auto done = [this, awaits, weak_key = std::weak_ptr(key),
               taken = acquire(id)](const wire::Reply& reply) {
    const error problem = error_in(reply);
    release(taken, static_cast<bool>(problem));
    const auto served = weak_key.lock();
    if (!served) return;
    (*served).*awaits = false;
    if (served->is_dropped || reply.misrouted() || is_caused_by(failure_cause::store, problem))
      return review_later(served->name);
    review(*served);
    // It was loaded for a send, and might leave the memory again during another wait.
    if (served->claim && next_receiver(taken.id, *served) != nullptr && lanes_.contains(taken.id))
      lanes_.at(taken.id).waiting.push_front(served->name);
  };
  keys_.submit_own(key, is_timer ? turn_kind::timer : turn_kind::upkeep, std::move(done));
}

std::optional<std::string> deliveries::prepare_timer(const key_entry& key,
                                                     waiting_request& request) const {
  const time_point now = parts_.context.now;
  const auto first = std::ranges::min_element(
      key.state.timers, {}, [](const auto& named) { return next_run_of(named.second); });
  if (first == key.state.timers.end() || next_run_of(first->second) > now) return std::nullopt;
  request.deadline = now + std::max(work_attempt_time, time_limit(keys_.limits().deadline).value);
  request.call.set_service(keys_.service());
  request.call.set_key(key.name);
  request.call.set_payload(first->second.request);
  set_origin(request.call, {.source = detail::call_origin::kind::timer,
                            .is_repeated = !first->second.reason.empty()});
  return first->first;
}

void deliveries::fail_timer(key_entry& key, const std::string& name, const error& problem) {
  const cluster_context& context = parts_.context;
  detail::key_timer& timer = key.state.timers.at(name);
  const timer_fate fate = note_failure(timer, problem, context.now, keys_.limits().give_up_after);
  if (const std::string_view event_name = log_event_for(timer, fate); !event_name.empty())
    context.log.warn(event_name, {{"service", keys_.service()}, {"reason", problem.text}});
  if (!key.claim) return;
  if (fate != timer_fate::comes_again || timer.attempts == lasting_failures)
    key.claim->outbox.mark_as_changed();
  if (fate == timer_fate::dead_letter) {
    key.claim->outbox.add_dead_letter(encode_parked(timer_to_wire(name, timer, context)),
                                      context.wall_clock_ms());
  }
  if (fate != timer_fate::comes_again) key.state.timers.erase(name);
}

// The one that has waited longest for its attempt.
key_outbox::receiver* deliveries::next_receiver(const lane_id& id, const key_entry& key) const {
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

void deliveries::begin_send(const lane_id& id, const std::shared_ptr<key_entry>& key) {
  key_outbox::receiver* target = next_receiver(id, *key);
  if (target == nullptr) return;
  target->is_open = true;
  const key_outbox::send& first = target->first();
  outbox_call prepared = make_outbox_call(parts_, keys_.service(), key->name, first);
  auto done = [this, taken = acquire(id), receiver = prepared.receiver, start = parts_.context.now,
               sent = open_send{key,
                                key->claim->fencing,
                                {first.service(), first.key()},
                                first.position()}](const wire::Reply& reply) {
    release(taken, !reply.error_code().empty());
    pace(taken.id, reply.load(), parts_.context.now - start);
    end_send(sent, reply, is_refusal_by(receiver, error_in(reply)));
    begin_waiting();
  };
  if (prepared.problem) return done(rejected(prepared.problem));
  review(*key);
  set_origin(prepared.call, {.source = detail::call_origin::kind::outbox,
                             .is_repeated = id.history != record::untried});
  parts_.calls.start(
      {.call = std::move(prepared.call),
       .deadline = parts_.context.now + std::max(work_attempt_time, prepared.deadline),
       .done = std::move(done),
       .has_one_attempt = true});
}

void deliveries::end_send(const open_send& sent, const wire::Reply& reply, bool is_refusal) {
  key_entry& key = *sent.key;
  if (!key.claim) return review_later(key.name);
  key_outbox& outbox = key.claim->outbox;
  key_outbox::receiver* target = outbox.find(sent.target, sent.position);
  if (target == nullptr || key.claim->fencing != sent.fencing) return;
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
    outbox.give_up_first(sent.target, reason_to_keep(problem), context.wall_clock_ms());
  } else {
    target->is_open = false;
    target->retry = context.now + pause_after(failures, problem);
    report_failed_send(keys_.troubles(), key, *target, problem, warn);
  }
  review(key);
}

}  // namespace troupe::cluster
