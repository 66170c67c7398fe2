#include "actors/cluster/calls/incoming_sends.hpp"

#include <utility>

namespace troupe::cluster {
namespace {

// A send has a minute. A batch that has lost more of it on its way ends after its first send.
constexpr duration min_time_of_further_sends = std::chrono::seconds(59);

bool stems_from_outbox(const wire::Call& call) { return !call.identity().outbox().empty(); }

// The stored key then lets each send take effect once.
bool has_identities(const wire::Call& call) {
  return stems_from_outbox(call) || call.identity().sequence() != 0;
}

// For a valid batch that begins now.
send_series series_of(wire::Call&& call, time_point deadline, time_point now) {
  auto sends = std::make_shared<received_sends>();
  sends->batch.Swap(call.mutable_batch());
  sends->call.Swap(&call);
  sends->call.clear_batch();
  sends->call.set_signature(sends->batch.signature());
  const duration time = deadline - batch_reply_time - now;
  const bool is_late = time < min_time_of_further_sends && !stems_from_outbox(sends->call);
  return {.sends = std::move(sends),
          .time = time,
          .last_start = is_late ? time_point::min() : now + incoming_sends::max_batch_time};
}

bool has_next(const send_series& rest, time_point now) {
  return rest.first < count_of(rest.sends->batch) && (rest.first == 0 || now <= rest.last_start);
}

}  // namespace

void incoming_sends::serve(wire::Call&& call, time_point deadline, const std::stop_token& cancel,
                           reply_callback done) {
  const bool needs_ledger = !has_identities(call);
  if (needs_ledger && call.batch().receiver() != parts_.members.self().record.node_id())
    return done(misrouted("the member has restarted"));
  if (!has_valid_batch(call) || !is_message(call))
    return done(
        rejected({errc::bad_input, "a batch has 1 to 1,024 whole sends, and nothing else"}));
  if (std::optional<batch_ledger::answer> known =
          needs_ledger ? ledger_.begin(call.batch(), deadline, done) : std::nullopt) {
    if (known->done) known->done(std::move(known->reply));
    return;
  }
  go_on(running_.insert(running_.end(), {series_of(std::move(call), deadline, parts_.context.now),
                                         cancel, std::move(done)}));
}

void incoming_sends::go_on(position running) {
  const batch& known = *running;
  if (!has_next(known.rest, parts_.context.now)) return finish(running, std::nullopt);
  auto done = [this, running](int succeeded, std::optional<wire::Reply> failure) {
    running->rest.first += succeeded;
    if (failure || !has_next(running->rest, parts_.context.now))
      return finish(running, std::move(failure));
    serve_next_alone(running);
  };
  const wire::Call& call = known.rest.sends->call;
  const bool is_plain =
      !known.cancel.stop_possible() && !call.needs_state() && !has_identities(call);
  if (!is_plain || !keys_.run_sends(known.rest, std::move(done))) serve_next_alone(running);
}

void incoming_sends::serve_next_alone(position running) {
  const send_series& rest = running->rest;
  const int index = rest.first + running->begun++;
  arriving_call arriving{rest.sends->call, parts_.context.now + rest.time, running->cancel};
  set_send(arriving.call, rest.sends->batch, index);
  arriving.follows_accepted = running->open++ > 0;
  if (!running->deadline_alone) running->deadline_alone = std::make_shared<time_point>();
  *running->deadline_alone = arriving.deadline;
  const std::weak_ptr is_awaited = running->deadline_alone;
  arriving.on_accepted = [this, running, is_awaited, index] {
    if (!is_awaited.expired() && index + 1 < count_of(running->rest.sends->batch) &&
        parts_.context.now <= running->rest.last_start)
      serve_next_alone(running);
  };
  keys_.serve_alone(std::move(arriving), [this, running, is_awaited, index](wire::Reply&& reply) {
    if (!is_awaited.expired()) end_alone(running, index, std::move(reply));
  });
}

// A send can be rejected before those ahead of it are committed.
void incoming_sends::end_alone(position running, int index, wire::Reply&& reply) {
  batch& known = *running;
  if (reply.has_load()) known.load = reply.load();
  if (!reply.error_code().empty() && (!known.failure || index < known.failure->first))
    known.failure.emplace(index, std::move(reply));
  if (--known.open > 0) return;
  known.deadline_alone.reset();
  known.rest.first += std::exchange(known.begun, 0);
  if (!known.failure) return go_on(running);
  known.rest.first = known.failure->first;
  finish(running, std::move(known.failure->second));
}

void incoming_sends::finish(position running, std::optional<wire::Reply> failure) {
  const send_series& rest = running->rest;
  batch_ledger::answer outcome;
  if (has_identities(rest.sends->call)) {
    wire::BatchOutcome& shown = *outcome.reply.mutable_batch();
    shown.set_succeeded(static_cast<std::uint32_t>(rest.first));
    if (failure) *shown.mutable_failure() = *std::move(failure);
    *outcome.reply.mutable_load() = running->load;
  } else {
    outcome = ledger_.finish({rest.sends->batch.sender(), rest.sends->batch.id()}, rest.first,
                             std::move(failure));
  }
  const reply_callback done = std::move(running->done);
  running_.erase(running);
  if (outcome.done) outcome.done(wire::Reply(outcome.reply));
  done(std::move(outcome.reply));
}

// The queue of a key that stays busy reports no deadline. The sender would take all sends of the batch for lost.
void incoming_sends::tick() {
  for (auto next = running_.begin(); next != running_.end();) {
    const auto running = next++;
    std::shared_ptr<time_point>& deadline = running->deadline_alone;
    if (!deadline || *deadline >= parts_.context.now) continue;
    finish(running, failure({errc::deadline_exceeded, "its receiver was busy for too long"}));
  }
  ledger_.expire(parts_.context.now);
}

}  // namespace troupe::cluster
