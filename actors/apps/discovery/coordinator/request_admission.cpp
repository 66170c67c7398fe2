#include "actors/apps/discovery/coordinator/request_admission.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

namespace troupe::discovery {

namespace {

resilience::admission::priority rank_of(request_priority priority) {
  switch (priority) {
    case request_priority::background: return resilience::admission::priority::background;
    case request_priority::normal: return resilience::admission::priority::normal;
    case request_priority::urgent: return resilience::admission::priority::urgent;
  }
  return resilience::admission::priority::normal;
}

error rejection_error(const resilience::admission::rejection& rejection) {
  if (rejection.reason != errc::overloaded) {
    return {rejection.reason, "it could not have been answered before its deadline"};
  }
  const auto pause = std::chrono::duration_cast<std::chrono::milliseconds>(rejection.retry_after);
  return {errc::overloaded,
          "too much is asked for: try again in " +
              std::to_string(std::max<std::int64_t>(1, pause.count())) + " ms",
          rejection.retry_after};
}

}  // namespace

error request_admission::check_limit(std::size_t open, time_point now) {
  if (open < settings_.waiting_limit) return {};
  limit_reached_ = now;
  return {errc::overloaded,
          "the coordinator holds as many requests as it may (discovery.waiting_limit)",
          std::chrono::seconds(1)};
}

request_admission::decision request_admission::offer(const candidate& offered, time_point now) {
  const auto [ticket, tickets] =
      admission_.offer(rank_of(offered.priority), offered.deadline, offered.cost, now);
  if (ticket) waiting_.emplace(ticket, offered.request);
  return {ticket, orders_for(tickets, offered.request)};
}

request_admission::orders request_admission::finish(ticket_id ticket, time_point now) {
  return orders_for(admission_.finish(ticket, now));
}

request_admission::orders request_admission::withdraw(ticket_id ticket, time_point now) {
  waiting_.erase(ticket);
  return orders_for(admission_.finish(ticket, now, false));
}

request_admission::orders request_admission::tick(time_point now) {
  return orders_for(admission_.tick(now));
}

bool request_admission::is_shedding(time_point now) noexcept {
  const bool full = limit_reached_ && now - *limit_reached_ < settings_.admission_options.interval;
  return full || admission_.is_shedding(now);
}

// A rejection without a ticket is for the request that has just been offered.
request_admission::orders request_admission::orders_for(
    const resilience::admission::orders& tickets, request_key offered) {
  const auto take = [this](ticket_id ticket) {
    const auto request = waiting_.at(ticket);
    waiting_.erase(ticket);
    return request;
  };
  orders out;
  for (const auto& rejection : tickets.reject) {
    out.reject.push_back(
        {rejection.ticket ? take(rejection.ticket) : offered, rejection_error(rejection)});
  }
  for (const auto ticket : tickets.start) out.start.push_back(take(ticket));
  return out;
}

}  // namespace troupe::discovery
