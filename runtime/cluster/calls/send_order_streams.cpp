// How a `send_order` gives sends to streams, and learns of their outcomes.

#include <troupe/support/text.hpp>

#include <google/protobuf/repeated_field.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <ranges>
#include <utility>

#include "runtime/cluster/calls/send_order.hpp"
#include "runtime/cluster/calls/send_order_step.hpp"

namespace troupe::cluster {
namespace {

using range_list = google::protobuf::RepeatedField<std::uint64_t>;

// The last bound keeps a peer from holding the lock for long.
bool are_ranges_up_to(const range_list& ranges, std::uint64_t last_number) {
  if (ranges.size() % 2 != 0) return false;
  std::uint64_t count = 0;
  for (int index = 0; index < ranges.size(); index += 2) {
    if (ranges[index] == 0 || ranges[index] >= ranges[index + 1] ||
        ranges[index + 1] > last_number + 1)
      return false;
    count += ranges[index + 1] - ranges[index];
  }
  return count <= 5 * max_open_sends;
}

bool names_only_sends_up_to(const wire::SendOutcomes& outcomes, std::uint64_t last_number) {
  return are_ranges_up_to(outcomes.succeeded(), last_number) &&
         are_ranges_up_to(outcomes.returned(), last_number) &&
         std::ranges::all_of(outcomes.failures(), [&](const wire::SendOutcomes::Failure& failed) {
           return failed.number() <= last_number && !failed.reply().error_code().empty();
         });
}

template <class Function>
void for_each_number(const range_list& ranges, const Function& function) {
  for (int index = 0; index < ranges.size(); index += 2) {
    for (std::uint64_t number = ranges[index]; number < ranges[index + 1]; ++number)
      function(number);
  }
}

}  // namespace

const send_routes::stream_route* send_order::route_of_next(const queue& own) const {
  const entry& next = *own.next;
  const bool may_stream = routes_ && !own.needs_actor && own.owner->marks == 0 && next.kind &&
                          next.kind->fits_stream && !next.send.was_lost;
  const auto* const route = may_stream ? routes_->find_stream(next.kind->call, next.key) : nullptr;
  if (route == nullptr || !route->way->takes_send(next.bytes)) return nullptr;
  const auto found =
      broken_streams_ == 0 ? streams_.end() : streams_.find(route->way->own_stream().id);
  return found != streams_.end() && found->second.is_broken ? nullptr : route;
}

void send_order::break_stream(stream& way, step& current) {
  if (!std::exchange(way.is_broken, true)) ++broken_streams_;
  lose_all(
      way,
      {errc::internal, concat({way.name.member, " has confirmed other sends than it was given"})},
      false, current);
}

// All sends that a queue has under way are in one stream, so none overtakes another.
bool send_order::fill_stream(queue& own, step& current) {
  if (own.at_actor != nullptr || (own.rewinds && own.streamed > 0)) return false;
  if (std::exchange(own.rewinds, false)) own.next = own.sends.begin();
  while (own.next != own.sends.end() &&
         (own.barriers.empty() || own.next->serial < own.barriers.front().serial)) {
    if (own.streamed == credit_sends || own.streamed_bytes >= credit_bytes) return false;
    const send_routes::stream_route* const route = route_of_next(own);
    if (route == nullptr) return own.streamed == 0;
    if (own.streamed > 0 && own.way->way != route->way) return false;
    add_to_stream(own, *route, current);
  }
  return false;
}

void send_order::add_to_stream(queue& own, const send_routes::stream_route& route, step& current) {
  if (own.streamed == 0) {
    const stream_name& name = route.way->own_stream();
    auto found = streams_.find(name.id);
    if (found == streams_.end())
      found = streams_.emplace(name.id, stream{name, route.way, node_->now()}).first;
    own.way = &found->second;
  }
  stream& way = *own.way;
  entry& sent = *own.next;
  sent.number = ++way.last_number;
  sent.repeats_if_lost = route.repeats_lost_sends;
  way.open.add(sent.number, own.next++);
  ++own.streamed;
  own.streamed_bytes += sent.bytes;
  const time_point now = sent.send.observer ? node_->now() : time_point();
  way.way->add_send(sent.kind, {sent.key, sent.send.begin_attempt(way.name.member, now)},
                    {sent.number, way.read_outcomes});
  current.note_streamed(way, sent.bytes);
}

void send_order::leave_stream(entry& left) {
  queue& own = *left.owner;
  own.way->open.erase(std::exchange(left.number, 0));
  --own.streamed;
  own.streamed_bytes -= left.bytes;
}

// A send is unknown if it was given up.
void send_order::end_streamed(stream& way, std::uint64_t number, const error& problem,
                              step& current) {
  const position* const found = way.open.find(number);
  if (found == nullptr) return;
  const auto ended = *found;
  queue& own = *ended->owner;
  if (const queued_send& send = ended->send; send.observer)
    send.observer->end(send.span, problem.code, problem.cause != failure_cause::link, node_->now());
  end(ended, problem, current);
  advance(own, current);
}

void send_order::take_back(stream& way, std::uint64_t number, bool needs_actor, step& current) {
  const position* const found = way.open.find(number);
  if (found == nullptr) return;
  entry& taken = **found;
  if (const queued_send& send = taken.send; send.observer)
    send.observer->end(send.span, errc::cancelled, needs_actor, node_->now());
  leave_stream(taken);
  taken.owner->rewinds = true;
  taken.owner->needs_actor |= needs_actor;
  advance(*taken.owner, current);
}

bool send_order::apply(stream& way, const wire::SendOutcomes& outcomes, step& current) {
  way.silence = {};
  if (outcomes.index() <= way.read_outcomes) return true;
  if (outcomes.index() != way.read_outcomes + 1 ||
      !names_only_sends_up_to(outcomes, way.last_number))
    return false;
  for_each_number(outcomes.returned(),
                  [&](std::uint64_t number) { take_back(way, number, true, current); });
  way.read_outcomes = outcomes.index();
  for (const wire::SendOutcomes::Failure& failed : outcomes.failures())
    end_streamed(way, failed.number(), error_in(failed.reply()), current);
  const error success;
  for_each_number(outcomes.succeeded(),
                  [&](std::uint64_t number) { end_streamed(way, number, success, current); });
  return true;
}

bool send_order::receive(std::uint64_t stream_id, const wire::SendOutcomes& outcomes) {
  step current(*this, step::thread::any);
  const auto found = streams_.find(stream_id);
  if (found == streams_.end() || found->second.is_broken) return false;
  if (apply(found->second, outcomes, current)) return true;
  break_stream(found->second, current);
  return false;
}

void send_order::lose_all(stream& way, const error& reason, bool has_lost_process, step& current) {
  for (const std::uint64_t number : way.open.numbers()) {
    entry& lost = **way.open.find(number);
    lost.send.was_lost = has_lost_process && lost.repeats_if_lost;
    if (lost.send.was_lost) {
      take_back(way, number, false, current);
    } else {
      end_streamed(way, number, reason, current);
    }
  }
}

void send_order::close_stream(std::uint64_t stream_id) {
  std::shared_ptr<send_link> closed;
  const std::scoped_lock hold(lock_);
  if (const auto found = streams_.find(stream_id); found != streams_.end())
    closed.swap(found->second.way);
}

std::optional<send_order::unsettled_stream> send_order::find_unsettled(
    std::uint64_t stream_id) const {
  const std::scoped_lock hold(lock_);
  const auto found = streams_.find(stream_id);
  if (found == streams_.end() || found->second.open.empty()) return std::nullopt;
  return unsettled_stream{found->second.read_outcomes, found->second.begun};
}

void send_order::settle(std::uint64_t stream_id, const wire::StreamReport& report) {
  step current(*this, step::thread::of_actor);
  const auto found = streams_.find(stream_id);
  if (found == streams_.end()) return;
  stream& way = found->second;
  way.silence = {};
  const auto is_applied = [&](const wire::SendOutcomes& each) { return apply(way, each, current); };
  if (report.received() > way.last_number || !std::ranges::all_of(report.outcomes(), is_applied))
    return break_stream(way, current);
  if (std::exchange(way.last_number, report.received()) == report.received()) return;
  for (const std::uint64_t number : way.open.numbers()) {
    if (number > report.received()) take_back(way, number, false, current);
  }
}

void send_order::give_up(std::uint64_t stream_id, const error& reason, bool has_lost_process) {
  step current(*this, step::thread::of_actor);
  if (const auto found = streams_.find(stream_id); found != streams_.end())
    lose_all(found->second, reason, has_lost_process, current);
}

// A pause of this process is no silence of the others.
void send_order::tick(time_point now) {
  step current(*this, step::thread::of_actor);
  const duration elapsed =
      std::min<duration>(now - std::exchange(last_tick_, now), std::chrono::seconds(5));
  for (stream& way : streams_ | std::views::values) {
    way.silence = way.open.empty() ? duration{0} : way.silence + elapsed;
    if (way.silence < max_silence) continue;
    way.silence = {};
    lose_all(way, {errc::deadline_exceeded, concat({way.name.member, " did not respond in time"})},
             false, current);
  }
  std::erase_if(streams_,
                [](const auto& named) { return !named.second.way && named.second.open.empty(); });
  std::erase_if(services_, [](const auto& named) {
    return named.second.ready.empty() && named.second.under_way == 0;
  });
  broken_streams_ = static_cast<std::size_t>(
      std::ranges::count_if(streams_ | std::views::values, &stream::is_broken));
}

}  // namespace troupe::cluster
