#include "actors/cluster/calls/outgoing_sends.hpp"

#include <troupe/resilience/retry_backoff.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <ranges>
#include <utility>

namespace troupe::cluster {
namespace {

constexpr duration first_send_pause = std::chrono::milliseconds(2);
// Each write of the key has the numbers of all of them.
constexpr std::size_t max_sends_to_stored_key = 64;

/// Null if there is a choice.
const provider* only_receiver(const wire::Call& call, const service_placement& placement) {
  if (call.target().empty() && is_keyed(*placement.providers.front().offer))
    return call.key().empty() ? nullptr : owner_of(call.key(), placement.owners);
  const provider* found = nullptr;
  for (const provider& candidate : placement.providers) {
    if (candidate.offer->standby() ||
        (!call.target().empty() && candidate.node->name() != call.target()))
      continue;
    if (std::exchange(found, &candidate) != nullptr) return nullptr;
  }
  return found;
}

errc code_of_send(std::size_t index, const wire::Reply& reply) {
  const std::size_t succeeded = reply.batch().succeeded();
  if (index < succeeded) return errc::none;
  const wire::Reply& own = reply.has_batch() ? reply.batch().failure() : reply;
  const bool is_own = !reply.has_batch() || (index == succeeded && reply.batch().has_failure());
  return is_own && !own.misrouted() ? error_in(own).code : errc::cancelled;
}

std::size_t sends_in(const wire::BatchOutcome& outcome) {
  return std::size_t{outcome.succeeded()} + (outcome.has_failure() ? 1 : 0);
}

/// Turns a copy of the call of a group into one that brings its first sends. Returns the batch, which still lacks its ids.
wire::SendBatch& make_batch(wire::Call& call, const std::string& member, send_queue& sends,
                            std::size_t max_count, time_point now) {
  call.set_target(member);
  wire::SendBatch& batch = *call.mutable_batch();
  batch.set_signature(call.signature());
  call.set_signature("sends");
  std::size_t bytes = 0;
  for (queued_send& send : sends | std::views::take(max_count)) {
    bytes += send.payload.size() + bytes_of_send_ids;
    if (count_of(batch) > 0 && bytes > max_bytes_of_sends) break;
    add_send(batch, send.begin_attempt(member, now));
  }
  return batch;
}

void add_confirmations(wire::SendBatch& batch, std::vector<std::uint64_t>& confirmed) {
  for (; !confirmed.empty() && std::cmp_less(batch.confirmed_size(), max_batch_sends);
       confirmed.pop_back())
    batch.add_confirmed(confirmed.back());
}

/// `first_sequence` is that of the first send of the queue.
void mark_as_lost(send_queue& sends, std::size_t begin, std::size_t end,
                  std::uint64_t first_sequence) {
  for (std::size_t index = begin; index < end; ++index) {
    sends[index].was_lost = true;
    sends[index].sequence = first_sequence + index;
  }
}

void end_spans(const send_queue& sends, std::size_t count, const wire::Reply& reply,
               time_point now) {
  for (std::size_t index = 0; index < count; ++index) {
    if (const queued_send& send = sends[index]; send.observer)
      send.observer->end(send.span, code_of_send(index, reply), reply.has_batch(), now);
  }
}

}  // namespace

void outgoing_sends::start(call_request&& request) {
  send_queue& sends = request.sends->sends();
  attempt(open_.insert(open_.end(), {.request = std::move(request), .sends = sends}));
}

bool outgoing_sends::advance() {
  if (next_due() > parts_.context.now) return false;
  attempt(due_.extract(due_.begin()).mapped());
  return true;
}

void outgoing_sends::forget_gone_members() {
  std::erase_if(confirmed_, [this](const auto& named) {
    return parts_.members.table().find(named.first) == nullptr;
  });
}

std::optional<outgoing_sends::batch_receiver> outgoing_sends::batch_receiver_for(
    const wire::Call& call) const {
  const service_placement* const placement = parts_.directory.find(call.service());
  if (placement == nullptr || parts_.members.self().record.state() == wire::Member::JOINING)
    return std::nullopt;
  const provider* const found = only_receiver(call, *placement);
  if (found == nullptr) return std::nullopt;
  const bool is_stored = stores_keys(*found);
  if (is_stored && (!found->offer->takes_sends() || !recognizes_retries(*found->offer) ||
                    call.has_identity() || call.needs_state()))
    return std::nullopt;
  return batch_receiver{found->node->name(), found->node->record.node_id(),
                        repeats_lost_sends(*found->offer), is_stored};
}

bool outgoing_sends::is_still_served(const turn& current, const std::string& service) const {
  const service_placement* const placement = parts_.directory.find(service);
  return placement != nullptr &&
         std::ranges::any_of(placement->providers, [&](const provider& candidate) {
           return candidate.node->record.node_id() == current.receiver.node_id;
         });
}

void outgoing_sends::attempt(position open) {
  if (open->reserved && (open->sends.empty() || open->sends.front().sequence == 0))
    parts_.calls.sequences().release(*std::exchange(open->reserved, std::nullopt));
  if (open->sends.empty()) {
    const reply_callback done = std::move(open->request.done);
    open_.erase(open);
    return done({});
  }
  if (parts_.members.self().has_left()) {
    return give_up(open, open->sends.size(),
                   {errc::unavailable, "the sender's node has left the cluster"});
  }
  const wire::Call& call = open->request.call;
  const time_point now = parts_.context.now;
  turn& current =
      open->current ? *open->current
                    : open->current.emplace(turn{.batch = ++last_batch_,
                                                 .deadline = now + duration(call.remaining_ns())});
  if (now >= current.deadline) {
    const error& reason = current.wait_reason;
    return give_up(open, current.unsettled,
                   caused_by(reason.cause, {errc::unavailable, reason.text}));
  }
  if (current.unsettled > 0 && !is_still_served(current, call.service())) {
    if (!current.receiver.is_repeatable)
      return give_up(open, current.unsettled, lost_link(current.receiver.member));
    for (queued_send& lost : open->sends | std::views::take(current.unsettled))
      lost.was_lost = true;
    open->loser = current.receiver;
  }
  send_first(open, current);
}

void outgoing_sends::send_first(position open, turn& current) {
  if (open->sends.front().was_lost) return send_alone(open, current);
  if (current.unsettled == 0) {
    std::optional<batch_receiver> receiver = batch_receiver_for(open->request.call);
    if (!receiver || current.is_too_large ||
        (receiver->is_stored && std::min(open->window, open->sends.size()) == 1))
      return send_alone(open, current);
    current.receiver = *std::move(receiver);
  }
  send_batch(open, current);
}

void outgoing_sends::send_alone(position open, turn& current) {
  queued_send& first = open->sends.front();
  wire::Call call = open->request.call;
  set_send(call, first.view());
  if (first.sequence != 0) call.mutable_identity()->set_sequence(first.sequence);
  std::optional<std::pair<std::string, std::uint64_t>> lost_with;
  if (first.was_lost) lost_with.emplace(open->loser.member, open->loser.node_id);
  // A send that has waited for its receiver goes on in a batch, which outlasts a lost link.
  const auto takes_back = [this, open, &current] {
    if (current.is_too_large || open->sends.front().was_lost) return false;
    const std::optional<batch_receiver> receiver = batch_receiver_for(open->request.call);
    return current.is_taken_back = receiver && !receiver->is_stored;
  };
  const auto done = [this, open, &current](const wire::Reply& reply) {
    if (std::exchange(current.is_taken_back, false)) {
      due_.emplace(parts_.context.now, open);
      return;
    }
    const error problem = error_in(reply);
    open->request.sends->end(sends_that_share(problem, 1, *open), problem);
    if (!problem) open->window = std::max<std::size_t>(open->window, 2);
    end_turn(open, {});
  };
  parts_.calls.start({.call = std::move(call),
                      .deadline = current.deadline,
                      .done = done,
                      .cancel = open->request.cancel,
                      .observer = first.observer,
                      .lost_with = std::move(lost_with),
                      .takes_back = takes_back});
}

// A further attempt brings only the first send. That is enough to learn the outcome of all.
void outgoing_sends::send_batch(position open, turn& current) {
  wire::Call call = open->request.call;
  const batch_receiver& receiver = current.receiver;
  const std::size_t window =
      std::min(open->window, receiver.is_stored ? max_sends_to_stored_key : SIZE_MAX);
  wire::SendBatch& batch = make_batch(call, receiver.member, open->sends,
                                      current.pauses > 0 ? 1 : window, parts_.context.now);
  const auto count = static_cast<std::size_t>(count_of(batch));
  if (receiver.is_stored) {
    open->reserved = parts_.calls.sequences().reserve(call, count);
  } else {
    batch.set_sender(parts_.members.self().record.node_id());
    batch.set_receiver(receiver.node_id);
    batch.set_id(current.batch);
    batch.set_losses(current.losses);
    add_confirmations(batch, confirmed_[receiver.member]);
  }
  parts_.calls.start(
      {.call = std::move(call),
       .deadline = current.deadline + batch_reply_time,
       .done = [this, open, &current,
                count](const wire::Reply& reply) { receive(open, current, count, reply); },
       .has_one_attempt = true,
       .cancel = open->request.cancel});
}

void outgoing_sends::receive(position open, turn& current, std::size_t count,
                             const wire::Reply& reply) {
  end_spans(open->sends, count, reply, parts_.context.now);
  if (open->reserved) return receive_from_store(open, (*open->reserved)->second, count, reply);
  error problem = error_in(reply);
  if (reply.has_batch() || !reply.not_run()) current.unsettled = std::max(current.unsettled, count);
  if (reply.has_batch() || !problem) return settle(open, current, reply.batch());
  const bool is_lost = !reply.not_run() && problem.code == errc::unavailable;
  const bool is_too_large =
      reply.not_run() && problem.code == errc::too_large && current.unsettled == 0;
  current.is_too_large = is_too_large;
  if (!is_lost && !is_too_large && !comes_again(reply))
    return give_up(open, current.unsettled, problem);
  if (is_lost) {
    ++current.losses;
    parts_.context.count(event::retry);
  }
  pause(open, current, std::move(problem));
}

// What has not ended goes on alone, since the rules for calls to stored keys are those of `outgoing_calls`.
void outgoing_sends::receive_from_store(position open, std::uint64_t first, std::size_t count,
                                        const wire::Reply& reply) {
  const wire::BatchOutcome& outcome = reply.batch();
  const std::size_t tried = sends_in(outcome);
  const bool is_valid = tried > 0 && tried <= count;
  const std::size_t succeeded = is_valid ? outcome.succeeded() : 0;
  const wire::Reply& failed = outcome.failure();
  const error problem = is_valid ? error_in(failed) : error();
  const bool may_have_run = is_valid
                                ? failed.commit_unknown() || problem.code == errc::deadline_exceeded
                                : !reply.not_run();
  if (may_have_run) {
    mark_as_lost(open->sends, succeeded, count, first);
    parts_.context.count(event::retry);
  }
  open->loser = open->current.value().receiver;
  if (is_valid && open->loser.member != parts_.members.self().name())
    parts_.context.count(event::call_sent, tried - 1);
  const bool stays = !is_valid || (problem && (comes_again(failed) || failed.commit_unknown()));
  open->window = stays ? 1 : 2 * tried;
  open->request.sends->end(succeeded, {});
  problem && !stays ? give_up(open, 1, problem) : end_turn(open, {});
}

// The member keeps the outcome of a batch that was repeated, because a lost attempt may still arrive.
void outgoing_sends::settle(position open, turn& current, const wire::BatchOutcome& outcome) {
  const std::size_t tried = sends_in(outcome);
  if (tried == 0 || tried > current.unsettled) {
    return give_up(open, current.unsettled,
                   {errc::internal, concat({current.receiver.member,
                                            " has confirmed other sends than it was given"})});
  }
  current.unsettled = 0;
  const bool is_rejected = outcome.has_failure() && comes_again(outcome.failure());
  if (is_rejected && tried == 1) return pause(open, current, error_in(outcome.failure()));
  if (current.losses == 0) confirmed_[current.receiver.member].push_back(current.batch);
  if (current.receiver.member != parts_.members.self().name())
    parts_.context.count(event::call_sent, tried - 1);
  open->window = std::min(2 * tried, max_batch_sends);
  open->request.sends->end(outcome.succeeded(), {});
  if (outcome.has_failure() && !is_rejected) return give_up(open, 1, error_in(outcome.failure()));
  end_turn(open, is_rejected ? first_send_pause : duration{0});
}

void outgoing_sends::pause(position open, turn& current, error reason) {
  cluster_context& context = parts_.context;
  current.wait_reason = std::move(reason);
  const duration max_pause =
      resilience::exponential_backoff(first_send_pause, context.interval, ++current.pauses);
  due_.emplace(
      std::min(context.now + context.random.between(max_pause / 2, max_pause), current.deadline),
      open);
}

// An actor that has ended takes none of the rest.
std::size_t outgoing_sends::sends_that_share(const error& problem, std::size_t count,
                                             const delivery& open) {
  const bool has_ended = open.request.call.to_spawned() && !problem.may_have_run &&
                         is_caused_by(failure_cause::ended_actor, problem);
  return has_ended ? open.sends.size() : std::max<std::size_t>(count, 1);
}

void outgoing_sends::give_up(position open, std::size_t count, const error& reason) {
  count = sends_that_share(reason, count, *open);
  if (is_retryable(reason.code)) parts_.context.count(event::call_failed, count);
  open->request.sends->end(count, reason);
  end_turn(open, {});
}

void outgoing_sends::end_turn(position open, duration delay) {
  open->current.reset();
  due_.emplace(parts_.context.now + delay, open);
}

}  // namespace troupe::cluster
