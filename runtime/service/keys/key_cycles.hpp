#pragma once

#include "runtime/service/keys/key_cell.hpp"

// Finds keys of one node that await each other. Any thread may call these, without the lock of a cell.

namespace troupe::detail {

/// Precedes the sending of a call that the request of another key waits for.
inline void note_waiter(key_request& call, const std::shared_ptr<const keyed_request>& waiter) {
  call.awaiting = waiter;
  ++waiter->open_key_calls;
  request_of(*waiter).has_awaited_key.store(true, std::memory_order_relaxed);
}

/// `waiter` has begun to wait for `target`. Returns an error with the names of the keys if the holder of that waits for
/// `waiter` too. It looks at 1,024 keys at most, and locks them one by one.
[[nodiscard]] error check_cycle(const std::shared_ptr<const keyed_request>& waiter,
                                const entity_cell& target);

}  // namespace troupe::detail
