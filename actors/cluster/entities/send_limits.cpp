#include "actors/cluster/entities/send_limits.hpp"

#include <troupe/call_attributes.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "messages/failure_rules.hpp"

namespace troupe::cluster {
namespace {

bool has_bad_address(const detail::key_send& send) {
  return send.service.empty() ||
         std::max(send.service.size(), send.key.size()) > max_routing_key_bytes;
}

// It names no key, which may be personal data of somebody else than the caller.
error full_outbox(const key_outbox& outbox, std::string text) {
  const auto longest = std::ranges::max_element(outbox.receivers(), {}, [](const auto& named) {
    return named.second.window.size() + named.second.rest.size();
  });
  if (longest != outbox.receivers().end())
    text += concat({"; its longest queue is for the service '", longest->first.first, "'"});
  return caused_by(failure_cause::limit,
                   {errc::overloaded, std::move(text), std::chrono::milliseconds(100)});
}

}  // namespace

error check_state_size(const key_state& state, std::size_t other_bytes,
                       const cluster_section& settings) {
  constexpr std::size_t bytes_per_timer = 9;  // The least that its encoding adds.
  std::size_t bytes = state.bytes->size() + other_bytes;
  for (const auto& [name, timer] : state.timers)
    bytes += name.size() + timer.request.size() + bytes_per_timer;
  for (const detail::key_send& send : state.sends) bytes += send.key.size() + send.request.size();
  if (bytes <= settings.message_limit_bytes / 2) return {};
  return {errc::too_large, "the state of the key would exceed half of cluster.message_limit_bytes"};
}

error send_limits::check(const key_outbox& outbox, const key_state& state) const {
  const auto added = static_cast<std::uint64_t>(
      std::ranges::count(state.sends, false, &detail::key_send::is_cancellation));
  if (added == 0) return {};
  if (depth >= limits.max_sends_in_row) {
    return {errc::bad_input, concat({std::to_string(depth),
                                     " sends in a row have led to this request, which sends again; "
                                     "end the cycle, or use a timer"})};
  }
  if (std::ranges::any_of(state.sends, has_bad_address))
    return {errc::bad_input,
            "a send needs a service; that name and the key have at most 512 bytes"};
  const std::uint64_t max_size =
      std::uint64_t{limits.max_outbox} + (is_accepted ? limits.max_backlog : 0);
  if (added > max_size) return {errc::too_large, "one request sends more than max_outbox allows"};
  const bool fits = outbox.size(state.sends) + added <= max_size;
  if (is_accepted) {
    if (fits && outbox.window_bytes() / 2 < settings.message_limit_bytes) return {};
    return full_outbox(outbox,
                       "as many requests wait in the backlog of the key as may (max_backlog)");
  }
  if (check_state_size(state, outbox.window_bytes(), settings))
    return full_outbox(outbox,
                       "the outbox of the key would exceed half of cluster.message_limit_bytes");
  return fits ? error{}
              : full_outbox(outbox,
                            "as many requests wait in the outbox of the key as may (max_outbox)");
}

}  // namespace troupe::cluster
