#include "actors/cluster/calls/outgoing_calls.hpp"

#include <troupe/resilience/retry_backoff.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <utility>

namespace troupe::cluster {
namespace {

using extra = resilience::retry_budget::extra;

constexpr duration first_pause = std::chrono::milliseconds(2);

// This node has accepted such a send, within the bounds of sends. So it takes no slot, and callers cannot shut it out.
bool is_own_send(const call_request& request, const wire::Call& call) {
  return call.one_way() && request.may_be_relayed;
}

// What may have run has no place in the order any more, and what waits for certain members must not hold up the rest.
bool keeps_order_of_key(const open_call& open) {
  const wire::Call& call = open.frame.call();
  const bool has_lost_node = open.losses > 0 && open.wait_reason.cause != failure_cause::store;
  if (call.key().empty() || call.has_order() || has_lost_node || !open.rejected_by.empty())
    return false;
  return (call.has_batch() && call.one_way()) ||
         (!open.request.has_one_attempt && open.fixed_target.empty());
}

// The reply of a stored key waits for its commit, so a slow store looks like a slow member from here.
error missed_deadline(const open_call& open, service_directory& directory) {
  const auto* placement = directory.find(open.frame.call().service());
  const bool is_stored =
      placement != nullptr && std::ranges::any_of(placement->providers, stores_keys);
  return {errc::deadline_exceeded,
          concat({open.attempts.front().target, " did not respond in time",
                  is_stored ? "; the key may be busy, or its store slow or locked" : ""})};
}

}  // namespace

// Ids begin at a random number, so that a reply to a predecessor of this node matches no call.
outgoing_calls::outgoing_calls(cluster_context& context, membership& members,
                               service_directory& directory, member_ranking& ranking, sender send)
    : context_(context),
      members_(members),
      directory_(directory),
      send_(std::move(send)),
      slots_(*context.sent_slots),
      choice_(context, members, directory, ranking),
      last_id_(context.random() / 2) {}

open_call& outgoing_calls::insert(std::uint64_t id, call_request&& request) {
  open_call& open = calls_.try_emplace(calls_.end(), id, std::move(request))->second;
  wire::Call& call = *open.frame.mutable_call() = std::move(open.request.call);
  call.set_id(id);
  call.set_cancellable(open.request.cancel.stop_possible());
  if (call.cancellable()) {
    open.on_cancel = std::make_unique<std::stop_callback<std::function<void()>>>(
        open.request.cancel,
        [this, id] { cancel(calls_.at(id), {errc::cancelled, "the call was cancelled"}); });
  }
  open.fixed_target = call.target();
  if (is_own_send(open.request, call)) ++own_sends_;
  return open;
}

void outgoing_calls::adopt(call_request&& request, const begun_attempt& first) {
  const std::uint64_t id = request.call.id();
  open_call& open = insert(id, std::move(request));
  const std::string& target = open.frame.call().target();
  if (!first.has_fixed_target) open.fixed_target.clear();
  open.max_attempts = first.max_attempts;
  open.attempts.push_back(
      {.hop = target, .target = target, .span = first.span, .start = first.start});
  choice_.record_start(open, open.attempts.back());
  set_due(open, open.request.deadline);
}

void outgoing_calls::count_first_attempts(std::uint64_t count) {
  for (; count > 0; --count) budget_.first_attempt(context_.now);
}

void outgoing_calls::start(call_request&& request) {
  if (request.cancel.stop_requested())
    return request.done(rejected({errc::cancelled, "the call was cancelled"}));
  if (const error problem =
          is_own_send(request, request.call) ? error() : slots_.acquire(request.call)) {
    context_.count(event::call_failed);
    return request.done(rejected(problem));
  }
  open_call& open = insert(++last_id_, std::move(request));
  const wire::Call& call = open.frame.call();
  if (open.request.lost_with) {
    open.losses = 1;
    open.lost_processes.insert(*open.request.lost_with);
    sequences_.adopt(open);
  }
  budget_.first_attempt(context_.now);
  if (open.request.local_rejection) {
    open.may_have_run = open.request.local_rejection.may_have_run;
    open.record_failure(members_.self().name(), open.request.local_rejection);
    if (!choice_.choose(open) || (open.may_have_run && !take_from_budget(open, extra::retry)))
      return finish(open, failure(open.request.local_rejection));
  }
  if (open.request.after_send == 0) return dispatch(open);
  held_.emplace(open.request.after_send, call.id());
  set_due(open, open.request.deadline);
}

void outgoing_calls::resume(std::uint64_t after_send) {
  for (auto next = held_.lower_bound({after_send, 0});
       next != held_.end() && next->first == after_send; next = held_.lower_bound({after_send, 0}))
    dispatch(calls_.at(held_.extract(next).value().second));
}

// If a frame is lost, the work goes on until its deadline.
void outgoing_calls::send_cancel(const open_call& open, const std::string& hop) {
  wire::Frame frame;
  frame.mutable_cancel()->set_id(open.frame.call().id());
  static_cast<void>(send_(hop, frame));
}

void outgoing_calls::cancel(open_call& open, const error& reason) {
  for (const call_attempt& sent : open.attempts) send_cancel(open, sent.hop);
  finish(open, failure(reason));
}

// A node that joins learns the kind of a service only while the call waits.
error outgoing_calls::resolve_key(open_call& open) {
  wire::Call& call = *open.frame.mutable_call();
  if (!open.request.uses_routing_key || !call.key().empty()) return {};
  const auto* placement = directory_.find(call.service());
  if (placement == nullptr || !is_keyed(*placement->providers.front().offer)) return {};
  if (call.routing_key().empty()) {
    return choice_.no_route(
        open, errc::bad_input,
        "needs a key: send the metadata x-routing-key with 1 to 512 bytes, or give the "
        "record a key");
  }
  call.set_key(call.routing_key());
  return {};
}

bool outgoing_calls::waits_behind_paused_calls(open_call& open, bool has_paused) {
  const wire::Call& call = open.frame.call();
  const paused_keys::pause* const earlier = paused_.find(call.service(), call.key());
  if (earlier == nullptr || !keeps_order_of_key(open)) return false;
  if (earlier->end > context_.now || open.request.has_one_attempt) {
    pause(open, earlier->reason);
    return true;
  }
  if (has_paused) return false;
  // They go on at the end of this run, in the order of their ids.
  open.shared_pause = paused_.join(call.service(), call.key());
  set_due(open, earlier->end);
  return true;
}

// The call has no attempt under way.
void outgoing_calls::dispatch(open_call& open) {
  const auto& request = open.request;
  const auto& service = open.frame.call().service();
  const bool has_paused = open.shared_pause.has_value();
  paused_.leave(open.shared_pause);
  if (context_.now >= request.deadline) return set_due(open, request.deadline);
  if (const error problem = resolve_key(open)) return finish(open, failure(problem));
  if (waits_behind_paused_calls(open, has_paused)) return;
  const auto chosen = choice_.choose(open);
  if (!chosen) {
    const bool is_unknown =
        directory_.find(service) == nullptr && members_.self().is_up() && !request.has_one_attempt;
    if (is_unknown || members_.self().has_left() || chosen.error().code != errc::unavailable ||
        chosen.error().cause == failure_cause::ended_actor) {
      return finish(open, failure(chosen.error()));
    }
    return pause(open, chosen.error());
  }
  if (request.takes_back && !open.may_have_run && request.takes_back()) return finish(open, {});
  if (request.cancels_if_local && chosen->hop->is_self)
    return finish(open, failure({errc::cancelled, {}}));
  if (chosen->hop != chosen->target.node && context_.now < open.first_relay)
    return pause(open, open.wait_reason);
  if (const auto problem = send(open, *chosen)) {
    const bool waits_for_link = problem.code == errc::overloaded && !request.has_one_attempt;
    return waits_for_link ? pause(open, problem) : finish(open, failure(problem));
  }
  const bool hedges =
      request.hedge_after > duration{0} && request.hedge_after < request.deadline - context_.now;
  set_due(open, hedges ? context_.now + request.hedge_after : request.deadline);
}

bool outgoing_calls::try_extra_attempt(open_call& open, extra kind) {
  const bool is_first_run = !open.may_have_run && open.attempts.empty();
  if (!open.may_repeat() && !is_first_run) return false;
  const auto chosen = choice_.choose(open);
  if (!chosen) return false;
  // The only attempt of a message for an entity keeps its place among those of its sender.
  if (!open.may_repeat() && is_keyed(*chosen->target.offer)) return false;
  if (!take_from_budget(open, kind)) return false;
  context_.count(kind == extra::hedge ? event::hedge : event::retry);
  open.frame.mutable_call()->set_extra_attempt(true);
  return !send(open, *chosen);
}

error outgoing_calls::send(open_call& open, const member_choice::route& chosen) {
  auto& call = *open.frame.mutable_call();
  call.set_target(chosen.target.node->name());
  open.target_id = chosen.target.node->record.node_id();
  call.set_remaining_ns((open.request.deadline - context_.now).count());
  call.set_monotonic_ns(context_.now.time_since_epoch().count());
  call.set_reads_stream(open.request.on_chunk && chosen.hop == chosen.target.node &&
                        chosen.target.offer->streams());
  sequences_.assign(open, *chosen.target.offer);
  const auto& observer = open.request.observer;
  const std::uint64_t span = observer ? observer->begin(call.target(), context_.now) : 0;
  if (observer) call.mutable_position()->set_span(span);
  if (auto problem = send_(chosen.hop->name(), open.frame)) {
    if (observer) observer->end(span, problem.code, false, context_.now);
    return on_the_way(std::move(problem));
  }
  if (!chosen.hop->is_self) {
    context_.count(event::call_sent);
    open.request.order_mark.reset();
  }
  open.max_attempts =
      open.request.has_one_attempt
          ? 1
          : max_attempts_of(*chosen.target.offer, open.sequence.has_value(), is_item(call));
  open.attempts.push_back({.hop = chosen.hop->name(),
                           .target = call.target(),
                           .span = span,
                           .is_balanced = open.is_balanced(*chosen.target.offer),
                           .start = context_.now});
  choice_.record_start(open, open.attempts.back());
  return {};
}

std::optional<call_attempt> outgoing_calls::end_attempt(open_call& open, const std::string& hop,
                                                        call_outcome evidence) {
  const auto found = std::ranges::find(open.attempts, hop, &call_attempt::hop);
  if (found == open.attempts.end()) return std::nullopt;
  auto ended = std::move(*found);
  open.attempts.erase(found);
  choice_.record_end(open, ended, evidence);
  return ended;
}

bool outgoing_calls::goes_elsewhere(const open_call& open, const wire::Reply& reply,
                                    const error& problem) {
  if (verdict_on(problem).goes_elsewhere) return true;
  return reply.load().failing() && leaves_failing_node(problem) && choice_.has_working_member(open);
}

void outgoing_calls::receive(const std::string& name, wire::Reply&& reply) {
  const auto found = calls_.find(reply.id());
  if (found == calls_.end()) return;  // Its deadline has passed, or another attempt was faster.
  auto& open = found->second;
  const error problem = error_in(reply);
  const auto ended =
      end_attempt(open, name, reply.misrouted() ? call_outcome::ignored : evidence_in(problem));
  if (!ended) return;
  choice_.record_reply(open, ended->target, reply);
  if (const auto& observer = open.request.observer)
    observer->end(ended->span, reply.misrouted() ? errc::cancelled : problem.code, true,
                  context_.now);
  open.may_have_run |= !reply.not_run();
  if (open.attempts.empty() && open.frame.call().one_way() && !open.request.has_one_attempt &&
      waits_for_receiver(problem))
    return pause(open, problem);
  if (open.sequence) {
    const bool is_lost = ended->hop != ended->target && is_caused_by(failure_cause::link, problem);
    return receive_from_stored_key(open, std::move(reply), is_lost);
  }
  if (open.request.has_one_attempt || !problem || !goes_elsewhere(open, reply, problem))
    return finish(open, std::move(reply));
  if (!reply.misrouted()) open.record_failure(ended->target, problem);
  if (!open.attempts.empty()) return;
  if (reply.misrouted()) return pause(open, problem);
  if (!try_extra_attempt(open, extra::retry)) give_up(open, std::move(reply));
}

void outgoing_calls::receive_from_stored_key(open_call& open, wire::Reply&& reply, bool is_lost) {
  sequences_.pass(reply.watermark());
  is_lost |= reply.commit_unknown();
  if (!is_lost && !reply.misrouted()) return finish(open, std::move(reply));
  if (is_lost) ++open.losses;
  if (!open.attempts.empty()) return;
  if (is_lost) return repeat_after_loss(open, std::move(reply));
  if (reply.watermark() != 0 && open.losses > 0) return finish(open, failure(error_in(reply)));
  pause(open, error_in(reply));
}

void outgoing_calls::receive(const std::string& name, wire::Chunk&& chunk) {
  const auto found = calls_.find(chunk.id());
  if (found == calls_.end() || !found->second.request.on_chunk) return;
  open_call& open = found->second;
  if (std::ranges::count(open.attempts, name, &call_attempt::hop) == 0) return;
  if (++open.untaken_chunks > max_untaken_chunks)
    return cancel(open, {errc::internal, concat({name, " has sent more chunks than it may"})});
  open.max_attempts = 1;
  while (open.attempts.size() > 1) {
    const std::string other = open.attempts[open.attempts.front().hop == name ? 1 : 0].hop;
    send_cancel(open, other);
    end_attempt(open, other);
  }
  open.request.on_chunk(std::move(chunk), [this, name, id = found->first] {
    const auto read = calls_.find(id);
    if (read == calls_.end() || read->second.untaken_chunks == 0) return;
    --read->second.untaken_chunks;
    wire::Frame frame;
    frame.mutable_chunk_taken()->set_id(id);
    static_cast<void>(send_(name, frame));  // The loss of the link ends the call.
  });
}

void outgoing_calls::link_down(const std::string& name) {
  while (choice_.calls_by_hop().contains(name)) {
    auto& open = calls_.at(*choice_.calls_by_hop().at(name).begin());
    const std::uint64_t span = end_attempt(open, name).value().span;
    ++open.losses;
    open.may_have_run = true;
    if (const auto& observer = open.request.observer)
      observer->end(span, errc::unavailable, false, context_.now);
    if (open.attempts.empty()) repeat_after_loss(open, failure(lost_link(name)));
  }
}

void outgoing_calls::repeat_after_loss(open_call& open, wire::Reply&& reply) {
  const bool is_free = sequences_.outlasts_loss(open, error_in(reply));
  if (is_free || (open.may_repeat() && take_from_budget(open, extra::retry))) {
    context_.count(event::retry);
    open.frame.mutable_call()->set_extra_attempt(!is_free);
    // If the member has ended, a relay that does not know it yet would lose the next attempt too.
    open.first_relay =
        context_.now + std::min(2 * context_.interval, (open.request.deadline - context_.now) / 4);
    pause(open, error_in(reply));
  } else {
    give_up(open, std::move(reply));
  }
}

void outgoing_calls::avoid_suspects() {
  const auto is_stuck = [&](const std::string& hop) {
    const auto* peer = members_.table().find(hop);
    return peer == nullptr || !peer->is_reachable();
  };
  for (const auto& [hop, ids] : choice_.calls_by_hop()) {
    if (!is_stuck(hop)) continue;
    for (const auto id : ids) {
      auto& open = calls_.at(id);
      if (std::ranges::all_of(open.attempts, is_stuck, &call_attempt::hop))
        try_extra_attempt(open, extra::retry);
    }
  }
}

void outgoing_calls::wake() {
  while (next_due() <= context_.now) {
    auto& open = calls_.at(due_.begin()->second);
    const bool has_time = context_.now < open.request.deadline;
    if (has_time && open.attempts.empty()) {
      dispatch(open);
    } else if (has_time) {
      try_extra_attempt(open, open.request.hedge_budget);
      set_due(open, open.request.deadline);
    } else if (!open.attempts.empty() && !(open.sequence && open.losses > 0 && open.pauses > 0)) {
      finish(open, failure(missed_deadline(open, directory_)));
    } else if (open.pauses > 0) {
      finish(open, failure(caused_by(open.wait_reason.cause,
                                     {errc::unavailable, open.wait_reason.text})));
    } else {
      finish(open, failure({errc::deadline_exceeded,
                            open.request.after_send == 0
                                ? "the deadline had passed before the call was sent"
                                : "earlier sends of this node to the receiver took too long"}));
    }
  }
}

// The callers of this caller would repeat `unavailable`, and carry the call to further members. A node that is cut
// off loses members whatever it sends them, but it must not try such a call itself.
void outgoing_calls::give_up(open_call& open, wire::Reply&& reply) {
  const bool may_be_fatal = !members_.is_partitioned() || open.request.cancels_if_local;
  if (open.max_attempts > 1 && open.losses >= open.max_attempts && may_be_fatal && !open.sequence) {
    reply =
        failure({errc::poisoned,
                 concat({"each of ", std::to_string(open.losses), " attempts at this request to '",
                         open.frame.call().service(), "' has lost a node: ", reply.error_text()})});
  }
  finish(open, std::move(reply));
}

void outgoing_calls::pause(open_call& open, error reason) {
  if (open.request.has_one_attempt) return finish(open, misrouted(std::move(reason.text)));
  open.wait_reason = std::move(reason);
  const auto max_pause =
      resilience::exponential_backoff(first_pause, context_.interval, ++open.pauses);
  time_point end = context_.now + context_.random.between(max_pause / 2, max_pause);
  if (keeps_order_of_key(open)) {
    const wire::Call& call = open.frame.call();
    open.shared_pause = paused_.join(call.service(), call.key());
    paused_keys::pause& shared = (*open.shared_pause)->second;
    if (shared.end <= context_.now) shared = {end, open.wait_reason, shared.calls};
    end = shared.end;
    if (!open.request.order_mark) open.request.order_mark = context_.services.order_mark(call);
  }
  set_due(open, end);
}

void outgoing_calls::set_due(open_call& open, time_point due) {
  const auto id = open.frame.call().id();
  due_.erase({open.due, id});
  open.due = std::min(due, open.request.deadline);
  due_.emplace_hint(due_.end(), open.due, id);
}

void outgoing_calls::finish(open_call& open, wire::Reply&& reply) {
  reply.set_not_run(!open.may_have_run && open.attempts.empty());
  sequences_.release(open);
  paused_.leave(open.shared_pause);
  const bool is_late = context_.now >= open.request.deadline && open.untaken_chunks == 0;
  const call_outcome unanswered = is_late ? call_outcome::failed : call_outcome::ignored;
  while (!open.attempts.empty())
    end_attempt(open, std::string(open.attempts.back().hop), unanswered);
  if (is_retryable(error_in(reply).code) && !open.request.has_one_attempt)
    context_.count(event::call_failed);
  const auto id = open.frame.call().id();
  const auto done = std::move(open.request.done);
  if (is_own_send(open.request, open.frame.call())) {
    --own_sends_;
  } else {
    slots_.release(call_slots::slot_of(open.frame.call()));
  }
  due_.erase({open.due, id});
  held_.erase({open.request.after_send, id});
  calls_.erase(id);
  done(std::move(reply));
}

}  // namespace troupe::cluster
