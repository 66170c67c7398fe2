#include "runtime/service/keys/shedding_rule.hpp"

#include "messages/failure_rules.hpp"

namespace troupe::detail {
namespace {

constexpr duration key_overload_memory = std::chrono::seconds(1);

}  // namespace

bool would_wait_too_long(const mailbox& box, const mailbox_call& call, std::size_t ahead,
                         duration turn_time, time_point now) {
  const waiting_calls* const calls = box.calls();
  if (calls == nullptr || !call.may_be_shed()) return false;
  const duration remaining = call.deadline - now;
  const duration wait = turn_time * static_cast<duration::rep>(ahead);
  if (now < calls->overloaded_until) return wait > remaining / 2;
  return wait > remaining && now - calls->list.first()->sent > remaining / 4;
}

mailbox_call* make_room_for(const mailbox& box, const mailbox_call& call, time_point now) {
  waiting_calls* const calls = box.calls();
  if (calls == nullptr) return nullptr;
  calls->overloaded_until = now + key_overload_memory;
  const auto& counts = calls->by_caller;
  const auto own = counts.find(call.caller());
  const auto largest =
      std::ranges::max_element(counts, {}, [](const auto& named) { return named.second; });
  if (largest == counts.end() || largest->second <= 1 + (own == counts.end() ? 0 : own->second))
    return nullptr;
  mailbox_call* newest = calls->list.last();
  while (!newest->may_be_shed() || newest->caller() != largest->first)
    newest = calls->list.before(*newest);
  return newest;
}

error check_first_call(const mailbox& box, const mailbox_call& first, duration turn_time,
                       time_point now) {
  const duration remaining = first.deadline - now;
  if (remaining <= duration{0}) return waited_too_long_for_key();
  // It gives way only to another call.
  if (remaining >= turn_time || now - first.sent <= remaining || box.calls()->all == 1 ||
      !first.may_be_shed())
    return {};
  box.calls()->overloaded_until = now + key_overload_memory;
  return overloaded_key();
}

[[gnu::noinline]] error overloaded_key(const char* text) {
  return caused_by(failure_cause::limit, {errc::overloaded, text, std::chrono::milliseconds(100)});
}

[[gnu::noinline]] error waited_too_long_for_key() {
  return caused_by(failure_cause::limit,
                   {errc::deadline_exceeded, "earlier requests for the key took too long"});
}

}  // namespace troupe::detail
