#pragma once

#include "runtime/service/keys/key_cell.hpp"

namespace troupe::detail {

/// `waiter` has begun to wait for the key that `holder` has. Returns an error with the names of the keys if `holder`
/// waits for `waiter` too. It looks at 1,024 keys of this node at most, and takes the locks of their services one by one.
[[nodiscard]] error check_circle(const std::shared_ptr<const keyed_request>& waiter,
                                 const key_turn& holder);

}  // namespace troupe::detail
