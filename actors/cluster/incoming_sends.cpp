#include "actors/cluster/incoming_sends.hpp"

#include <utility>

namespace troupe::cluster {
namespace {

// A send has a minute. A batch that has lost more of it on its way ends after its first send.
constexpr duration min_time_of_further_sends = std::chrono::seconds(59);
constexpr std::size_t kept_batches_per_call = 64;  // of `cluster.max_calls`

wire::Reply reply_with_outcome(const wire::BatchOutcome& outcome) {
  wire::Reply reply;
  *reply.mutable_batch() = outcome;
  return reply;
}

send_series series_of(wire::Call&& call, time_point deadline, time_point now) {
  auto sends = std::make_shared<received_sends>();
  sends->batch = std::move(*call.mutable_batch());
  sends->call = std::move(call);
  sends->call.clear_batch();
  sends->call.set_signature(sends->batch.signature());
  const duration time = deadline - batch_reply_time - now;
  return {.sends = std::move(sends),
          .time = time,
          .last_start = time < min_time_of_further_sends ? time_point::min()
                                                         : now + incoming_sends::max_batch_time};
}

}  // namespace

// Returns the reply if the batch is not looked at.
std::optional<wire::Reply> incoming_sends::check(const wire::Call& call) {
  const wire::SendBatch& sent = call.batch();
  if (sent.receiver() != parts_.members.self().record.node_id())
    return misrouted("the member has restarted");
  if (sent.sends().empty() || std::cmp_greater(sent.sends_size(), max_batch_sends) ||
      !is_message(call))
    return rejected({errc::bad_input, "a batch has 1 to 1,024 sends, and nothing else"});
  for (const std::uint64_t id : sent.confirmed()) {
    const auto found = batches_.find({sent.sender(), id});
    if (found != batches_.end() && !found->second.done) batches_.erase(found);
  }
  const auto found = batches_.find({sent.sender(), sent.id()});
  if (found != batches_.end() && sent.losses() < found->second.losses)
    return misrouted("a later attempt has arrived first");
  if (found == batches_.end() &&
      batches_.size() >= kept_batches_per_call * parts_.context.settings.max_calls)
    return rejected(call_slots::full_error());
  return std::nullopt;
}

void incoming_sends::serve(wire::Call&& call, time_point deadline, const std::stop_token& cancel,
                           reply_callback done) {
  if (std::optional<wire::Reply> reply = check(call)) return done(*std::move(reply));
  const position found = batches_.try_emplace({call.batch().sender(), call.batch().id()}).first;
  batch& known = found->second;
  known.expiry = std::max(known.expiry, deadline);
  known.losses = call.batch().losses();
  if (known.done) {
    return std::exchange(known.done, std::move(done))(
        failure({errc::unavailable, "a later attempt gets the reply"}));
  }
  if (known.outcome.succeeded() > 0 || known.outcome.has_failure())
    return done(reply_with_outcome(known.outcome));
  known.rest = series_of(std::move(call), deadline, parts_.context.now);
  known.cancel = cancel;
  known.done = std::move(done);
  go_on(found);
}

bool incoming_sends::has_next(const batch& running) const {
  const send_series& rest = running.rest;
  return rest.first < rest.sends->batch.sends_size() &&
         (rest.first == 0 || parts_.context.now <= rest.last_start);
}

void incoming_sends::go_on(position running) {
  const batch& known = running->second;
  if (!has_next(known)) return finish(running, std::nullopt);
  auto done = [this, running](int succeeded, std::optional<wire::Reply> failure) {
    running->second.rest.first += succeeded;
    if (failure || !has_next(running->second)) return finish(running, std::move(failure));
    serve_next_alone(running);
  };
  const bool is_plain = !known.cancel.stop_possible() && !known.rest.sends->call.needs_state();
  if (!is_plain || !keys_.run_sends(known.rest, std::move(done))) serve_next_alone(running);
}

void incoming_sends::serve_next_alone(position running) {
  const send_series& rest = running->second.rest;
  wire::Call call = rest.sends->call;
  set_send(call, wire::SendBatch::Send(rest.sends->batch.sends(rest.first)));
  const time_point deadline = parts_.context.now + rest.time;
  const std::weak_ptr is_awaited = running->second.deadline_alone =
      std::make_shared<time_point>(deadline);
  auto done = [this, running, is_awaited](wire::Reply&& reply) {
    if (is_awaited.expired()) return;
    running->second.deadline_alone.reset();
    if (!reply.error_code().empty()) return finish(running, std::move(reply));
    ++running->second.rest.first;
    go_on(running);
  };
  keys_.serve_alone(std::move(call), deadline, std::stop_token(running->second.cancel),
                    std::move(done));
}

// A batch that had no effect may run when it comes again. After a loss it stays known, so that the lost attempt cannot.
void incoming_sends::finish(position running, std::optional<wire::Reply> failure) {
  batch& ended = running->second;
  ended.outcome.set_succeeded(static_cast<std::uint32_t>(ended.rest.first));
  const bool had_effect = ended.rest.first > 0 || !failure || !comes_again(*failure);
  if (failure) *ended.outcome.mutable_failure() = *std::move(failure);
  wire::Reply reply = reply_with_outcome(ended.outcome);
  const reply_callback done = std::exchange(ended.done, {});
  ended.rest = {};
  if (!had_effect) ended.outcome.Clear();
  if (!had_effect && ended.losses == 0) batches_.erase(running);
  done(std::move(reply));
}

// The queue of a key that stays busy reports no deadline. The sender would take all sends of the batch for lost.
void incoming_sends::tick() {
  for (auto next = batches_.begin(); next != batches_.end();) {
    const auto running = next++;
    std::shared_ptr<time_point>& deadline = running->second.deadline_alone;
    if (!deadline || *deadline >= parts_.context.now) continue;
    deadline.reset();
    finish(running, failure({errc::deadline_exceeded, "its receiver was busy for too long"}));
  }
  std::erase_if(batches_, [this](const auto& entry) {
    return !entry.second.done && entry.second.expiry < parts_.context.now;
  });
}

}  // namespace troupe::cluster
