#include "actors/cluster/keys/key_queue.hpp"

#include <algorithm>

namespace troupe::cluster {
namespace {

constexpr duration max_standing_time = std::chrono::milliseconds(100);

bool is_from_outbox(const waiting_request& request) {
  return !request.call.identity().outbox().empty();
}

// A request that its service has admitted waits for it.
bool is_awaited_by_own_service(const waiting_request& request) {
  return request.call.awaited_by().service() == request.call.service();
}

}  // namespace

bool key_queue::may_shed(const waiting_request& request) {
  return request.kind == turn_kind::call && request.call.priority() != wire::Call::URGENT;
}

void key_queue::insert(const_iterator position, waiting_request request) {
  bytes_ += request.call.payload().size();
  if (may_shed(request)) ++by_caller_[request.call.caller()];
  requests_.insert(position, std::move(request));
}

// Sends, orders and upkeeps may have gone ahead of the oldest call.
duration key_queue::standing_time(time_point now) const {
  const auto call = std::ranges::find_if(requests_, [](const waiting_request& each) {
    return may_shed(each) && !is_from_outbox(each);
  });
  return now - std::min(front().arrival, call == requests_.end() ? now : call->arrival);
}

// An outbox has one send under way to each key, and would otherwise deliver one for each pass through the queue.
key_queue::const_iterator key_queue::turn_of(const waiting_request& request) const {
  if (empty() || !is_from_outbox(request) || standing_time(request.arrival) <= max_standing_time)
    return requests_.end();
  const auto after_sends =
      std::find_if(requests_.rbegin(), requests_.rend(), is_from_outbox).base();
  return after_sends == requests_.end() ? after_sends : std::next(after_sends);
}

void key_queue::push_in_turn(waiting_request request) {
  const auto position = turn_of(request);
  insert(position, std::move(request));
}

waiting_request key_queue::take(iterator position) {
  waiting_request request = std::move(*position);
  requests_.erase(position);
  bytes_ -= request.call.payload().size();
  if (may_shed(request) && --by_caller_.at(request.call.caller()) == 0)
    by_caller_.erase(request.call.caller());
  return request;
}

// A burst may use its whole deadline. Under lasting overload half of it stays free, for turns that take longer than usual.
bool key_queue::is_too_long_for(const waiting_request& request, time_point now) const {
  if (empty() || is_awaited_by_own_service(request)) return false;
  const duration remaining = request.deadline - now;
  const auto behind = std::distance(turn_of(request), requests_.end());
  const duration wait = turn_time() * (std::ssize(requests_) - behind);
  if (now < overloaded_until_) return wait > remaining / 2;
  return wait > remaining && standing_time(now) > remaining / 4;
}

// It gives way only to a request that has a better chance.
bool key_queue::is_first_too_late(time_point now) const {
  const waiting_request& first = front();
  const duration remaining = first.deadline - now;
  if (!may_shed(first) || now - first.arrival <= remaining) return false;
  const bool has_rival = requests_.back().deadline - first.deadline > turn_time() &&
                         now < overloaded_until_ && !is_awaited_by_own_service(first);
  return remaining < (has_rival ? 2 : 1) * turn_time();
}

key_queue::iterator key_queue::find_excess(const std::string& caller) {
  const auto own = by_caller_.find(caller);
  const std::size_t fair_count = 1 + (own == by_caller_.end() ? 0 : own->second);
  const auto largest =
      std::ranges::max_element(by_caller_, {}, [](const auto& named) { return named.second; });
  if (largest == by_caller_.end() || largest->second <= fair_count) return end();
  const auto newest =
      std::find_if(requests_.rbegin(), requests_.rend(), [&](const waiting_request& each) {
        return may_shed(each) && !is_awaited_by_own_service(each) &&
               each.call.caller() == largest->first;
      });
  return newest == requests_.rend() ? end() : std::prev(newest.base());
}

}  // namespace troupe::cluster
