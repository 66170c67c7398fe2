#include <troupe/cache/single_flight.hpp>

namespace troupe::cache {

std::optional<std::uint64_t> single_flight::lead(const content_hash& key, time_point deadline,
                                                 time_point now, caller_id caller) {
  if (deadline <= now) return std::nullopt;
  const auto [position, is_new] = flights_.try_emplace(key);
  if (!is_new) return std::nullopt;
  position->second.caller = caller;
  return appoint_leader(position, deadline);
}

bool single_flight::follow(const content_hash& key, std::uint64_t requester, time_point deadline,
                           caller_id caller) {
  const auto found = flights_.find(key);
  if (found == flights_.end() || waiting_ >= limits_.waiting_limit) return false;
  found->second.followers.push_back({requester, deadline, caller});
  ++waiting_;
  return true;
}

std::uint64_t single_flight::appoint_leader(table::iterator position, time_point deadline) {
  auto& flight = position->second;
  by_deadline_.erase({flight.deadline, flight.ticket, position->first});
  flight.ticket = ++last_ticket_;
  flight.deadline = deadline;
  by_deadline_.emplace(deadline, flight.ticket, position->first);
  return flight.ticket;
}

std::vector<std::uint64_t> single_flight::finish(const content_hash& key) {
  std::vector<std::uint64_t> out;
  const auto found = flights_.find(key);
  if (found == flights_.end()) return out;
  auto& flight = found->second;
  out.reserve(flight.followers.size());
  for (const auto& each : flight.followers) out.push_back(each.requester);
  waiting_ -= static_cast<std::uint32_t>(flight.followers.size());
  by_deadline_.erase({flight.deadline, flight.ticket, key});
  flights_.erase(found);
  return out;
}

std::optional<single_flight::successor> single_flight::replace_leader(table::iterator position,
                                                                      time_point now) {
  auto& flight = position->second;
  while (!flight.followers.empty()) {
    const auto next = flight.followers.front();
    flight.followers.pop_front();
    --waiting_;
    flight.caller = next.caller;
    if (next.deadline > now)
      return successor{next.requester, appoint_leader(position, next.deadline)};
  }
  by_deadline_.erase({flight.deadline, flight.ticket, position->first});
  flights_.erase(position);
  return std::nullopt;
}

std::optional<single_flight::successor> single_flight::abandon(const content_hash& key,
                                                               std::uint64_t ticket,
                                                               time_point now) {
  const auto found = flights_.find(key);
  if (found == flights_.end() || found->second.ticket != ticket) return std::nullopt;
  return replace_leader(found, now);
}

void single_flight::leave(const content_hash& key, std::uint64_t requester) {
  const auto found = flights_.find(key);
  if (found == flights_.end()) return;
  waiting_ -= static_cast<std::uint32_t>(
      std::erase_if(found->second.followers,
                    [requester](const follower& each) { return each.requester == requester; }));
}

std::vector<single_flight::successor> single_flight::remove_caller(caller_id caller,
                                                                   time_point now) {
  std::vector<successor> out;
  // The order of the deadlines is the same in every run, unlike that of the table.
  for (const auto& [deadline, ticket, key] : std::set(by_deadline_)) {
    const auto position = flights_.find(key);
    waiting_ -= static_cast<std::uint32_t>(
        std::erase_if(position->second.followers,
                      [caller](const follower& each) { return each.caller == caller; }));
    if (position->second.caller != caller) continue;
    if (const auto next = replace_leader(position, now)) out.push_back(*next);
  }
  return out;
}

std::vector<single_flight::successor> single_flight::replace_overdue(time_point now) {
  std::vector<successor> out;
  while (!by_deadline_.empty() && std::get<0>(*by_deadline_.begin()) <= now) {
    const auto key = std::get<2>(*by_deadline_.begin());
    by_deadline_.erase(by_deadline_.begin());
    if (const auto next = replace_leader(flights_.find(key), now)) out.push_back(*next);
  }
  return out;
}

std::optional<time_point> single_flight::next_due() const {
  if (by_deadline_.empty()) return std::nullopt;
  return std::get<0>(*by_deadline_.begin());
}

}  // namespace troupe::cache
