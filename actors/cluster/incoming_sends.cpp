#include "actors/cluster/incoming_sends.hpp"

#include <utility>

namespace troupe::cluster {
namespace {

// A send has a minute. A batch that has lost more of it on its way ends after its first send.
constexpr duration min_time_of_further_sends = std::chrono::seconds(59);

}  // namespace

bool incoming_sends::is_valid(const wire::Call& call) {
  const int count = call.batch().sends_size();
  return count > 0 && std::cmp_less_equal(count, max_batch_sends) && is_message(call);
}

send_series incoming_sends::series_of(wire::Call&& call, time_point deadline, time_point now) {
  auto sends = std::make_shared<received_sends>();
  sends->batch.Swap(call.mutable_batch());
  sends->call.Swap(&call);
  sends->call.clear_batch();
  sends->call.set_signature(sends->batch.signature());
  const duration time = deadline - batch_reply_time - now;
  return {
      .sends = std::move(sends),
      .time = time,
      .last_start = time < min_time_of_further_sends ? time_point::min() : now + max_batch_time};
}

bool incoming_sends::has_next(const send_series& rest, time_point now) {
  return rest.first < rest.sends->batch.sends_size() && (rest.first == 0 || now <= rest.last_start);
}

void incoming_sends::serve(wire::Call&& call, time_point deadline, const std::stop_token& cancel,
                           reply_callback done) {
  if (call.batch().receiver() != parts_.members.self().record.node_id())
    return done(misrouted("the member has restarted"));
  if (!is_valid(call))
    return done(rejected({errc::bad_input, "a batch has 1 to 1,024 sends, and nothing else"}));
  if (std::optional<batch_ledger::answer> known = ledger_.begin(call.batch(), deadline, done)) {
    if (known->done) known->done(std::move(known->reply));
    return;
  }
  go_on(running_.insert(running_.end(), {series_of(std::move(call), deadline, parts_.context.now),
                                         cancel, std::move(done)}));
}

void incoming_sends::take_over(send_series rest, reply_callback done) {
  serve_next_alone(running_.insert(running_.end(), {std::move(rest), {}, std::move(done)}));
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
  const bool is_plain = !known.cancel.stop_possible() && !known.rest.sends->call.needs_state();
  if (!is_plain || !keys_.run_sends(known.rest, std::move(done))) serve_next_alone(running);
}

void incoming_sends::serve_next_alone(position running) {
  const send_series& rest = running->rest;
  wire::Call call = rest.sends->call;
  set_send(call, wire::SendBatch::Send(rest.sends->batch.sends(rest.first)));
  const time_point deadline = parts_.context.now + rest.time;
  const std::weak_ptr is_awaited = running->deadline_alone = std::make_shared<time_point>(deadline);
  auto done = [this, running, is_awaited](wire::Reply&& reply) {
    if (is_awaited.expired()) return;
    running->deadline_alone.reset();
    if (!reply.error_code().empty()) return finish(running, std::move(reply));
    ++running->rest.first;
    go_on(running);
  };
  keys_.serve_alone(std::move(call), deadline, std::stop_token(running->cancel), std::move(done));
}

void incoming_sends::finish(position running, std::optional<wire::Reply> failure) {
  batch_ledger::answer outcome =
      ledger_.finish(running->rest.sends->batch, running->rest.first, std::move(failure));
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
