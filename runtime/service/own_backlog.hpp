#pragma once

#include <troupe/error.hpp>

// Why a receiver has no room for a message with `send_mode::if_room`. A handler that sends to its own key can wait for
// the messages of other keys, but not for its own.

namespace troupe::detail {

/// Marks the rejection as caused by the receiver's own messages. It then names no time to try again.
[[nodiscard]] inline error by_own_backlog(error rejection) noexcept {
  rejection.retry_after = {};
  return rejection;
}

[[nodiscard]] inline bool is_by_own_backlog(const error& rejection) noexcept {
  return rejection.code == errc::overloaded && rejection.retry_after.count() == 0;
}

}  // namespace troupe::detail
