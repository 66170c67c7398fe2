#include "runtime/service/keys/key_mailboxes.hpp"

#include "messages/failure_rules.hpp"
#include "runtime/service/keys/prefetch.hpp"

namespace troupe::detail {
namespace {

constexpr duration key_overload_memory = std::chrono::seconds(1);

[[gnu::noinline]] error crowded_key(
    const char* text = "the key has more requests than it can serve in time") {
  return caused_by(failure_cause::limit, {errc::overloaded, text, std::chrono::milliseconds(100)});
}

const std::string& caller_of(const key_message& call) {
  return or_defaults(call.request.attributes).caller;
}

bool may_shed(const key_message& message) {
  return message.is_call() && message.kind != message_kind::admitted_call &&
         or_defaults(message.request.attributes).priority != call_priority::urgent;
}

/// The newest call of the caller that has the most, if that has more than the caller of `call` would. Otherwise null.
const key_message* find_excess(const key_cell& cell, const key_message& call) {
  const auto& counts = cell.crowd->by_caller;
  const auto own = counts.find(caller_of(call));
  const auto largest =
      std::ranges::max_element(counts, {}, [](const auto& named) { return named.second; });
  if (largest == counts.end() || largest->second <= 1 + (own == counts.end() ? 0 : own->second))
    return nullptr;
  return &*std::find_if(cell.mailbox.rbegin(), cell.mailbox.rend(), [&](const key_message& each) {
    return may_shed(each) && caller_of(each) == largest->first;
  });
}

}  // namespace

error waited_too_long_for_key() {
  return caused_by(failure_cause::limit,
                   {errc::deadline_exceeded, "earlier requests for the key took too long"});
}

error key_mailboxes::make_room(key_cell& cell, const key_message& message, bool sender_waits,
                               key_steps& steps) {
  if (message.kind != message_kind::outside_call) {
    std::size_t bound = message.kind == message_kind::send ? max_messages_ : 2 * max_messages_;
    const std::size_t own = cell.mailbox.size() - (cell.crowd ? cell.crowd->outside : 0);
    // The sender's own mailbox may be what fills half of the service.
    if (sender_waits) bound -= bound / (own == 0 ? 4 : 2);
    if (size_ - outside_ >= bound || 2 * own >= bound)
      return crowded_key("as many messages wait for the key or its service as may (max_messages)");
  }
  return message.is_send() ? error{} : make_room_for_call(cell, message, steps);
}

[[gnu::noinline]] error key_mailboxes::make_room_for_call(key_cell& cell, const key_message& call,
                                                          key_steps& steps) {
  for (;;) {
    error problem = check_crowd(cell, call, steps.now);
    if (!problem || !cell.crowd) return problem;
    cell.crowd->overloaded_until = steps.now + key_overload_memory;
    const key_message* const excess = find_excess(cell, call);
    if (excess == nullptr) return problem;
    std::ignore = fail({excess->request.deadline, excess->serial}, problem, steps);
  }
}

// A burst may use its whole deadline. Under lasting overload half of it stays free, for turns that take longer than usual.
error key_mailboxes::check_crowd(const key_cell& cell, const key_message& call,
                                 time_point now) const {
  const key_crowd* const crowd = cell.crowd.get();
  const bool is_optional = crowd != nullptr && may_shed(call);
  if (call.kind == message_kind::outside_call &&
      outside_ + (is_optional ? crowd->outside : 0) >= max_outside_)
    return crowded_key("as many calls wait for the key or its service as may (waiting_limit)");
  if (!is_optional) return {};
  const duration remaining = call.request.deadline - now;
  const duration wait = cell.turn_time.mean * static_cast<duration::rep>(crowd->calls);
  const bool is_too_long =
      now < crowd->overloaded_until
          ? wait > remaining / 2
          : wait > remaining && now - cell.mailbox.front().request.sent > remaining / 4;
  return is_too_long ? crowded_key() : error{};
}

[[gnu::noinline]] error key_mailboxes::check_first_call(key_cell& cell, time_point now) {
  const key_message& first = cell.mailbox.front();
  const duration remaining = first.request.deadline - now;
  if (remaining <= duration{0}) return waited_too_long_for_key();
  // It gives way only to another call.
  if (remaining >= cell.turn_time.mean || now - first.request.sent <= remaining ||
      cell.crowd->calls == 1 || !may_shed(first))
    return {};
  cell.crowd->overloaded_until = now + key_overload_memory;
  return crowded_key();
}

void key_mailboxes::add(key_cell& cell, key_mailbox& added, key_steps& steps) {
  const auto position = added.begin();
  cell.mailbox.splice(cell.mailbox.end(), added);
  ++size_;
  if (!position->is_call()) return;
  count_call(cell, *position, true);
  calls_.try_emplace(calls_.end(), {position->request.deadline, position->serial}, &cell, position);
  steps.tick_by(position->request.deadline);
}

void key_mailboxes::take(key_cell& cell, key_mailbox::iterator position, key_mailbox& taken) {
  taken.splice(taken.end(), cell.mailbox, position);
  --size_;
  // The messages of a burst have left the processor's cache when their turn comes.
  __builtin_prefetch(position->request.content.get());
  if (!cell.mailbox.empty()) prefetch(cell.mailbox.front());
  if (!position->is_call()) return;
  count_call(cell, *position, false);
  calls_.erase({position->request.deadline, position->serial});
}

[[gnu::noinline]] void key_mailboxes::count_call(key_cell& cell, const key_message& call,
                                                 bool is_added) {
  const auto count = [is_added](std::size_t& number) { return is_added ? ++number : --number; };
  if (!cell.crowd) cell.crowd = std::make_unique<key_crowd>();
  key_crowd& crowd = *cell.crowd;
  if (call.kind == message_kind::outside_call) {
    count(outside_);
    count(crowd.outside);
  }
  if (call.kind == message_kind::admitted_call) count(crowd.admitted);
  if (call.is_awaited) count(crowd.awaited);
  if (may_shed(call) && count(crowd.by_caller[caller_of(call)]) == 0)
    crowd.by_caller.erase(caller_of(call));
  if (count(crowd.calls) == 0) cell.crowd.reset();
}

key_cell* key_mailboxes::fail(const call_id& call, const error& reason, key_steps& steps) {
  const auto found = calls_.find(call);
  if (found == calls_.end()) return nullptr;
  const auto [cell, position] = found->second;
  key_mailbox taken;
  take(*cell, position, taken);
  steps.fail(*cell, std::move(taken), reason);
  return cell;
}

}  // namespace troupe::detail
