#pragma once

#include <string>
#include <vector>

#include "chaos/engine/simulator/simulated_world.hpp"
#include "runtime/node/background_work.hpp"

namespace troupe::chaos {

/// The calls, items, events, sends and due timers of all nodes that are up. No time passes. What cannot be inspected
/// counts as pending. A dead letter in the store is listed once for each node.
[[nodiscard]] detail::background_work find_pending_work(simulated_world& world);

/// One line for each kind of pending work, with its number.
[[nodiscard]] std::vector<std::string> summary_of(const detail::background_work& work);

}  // namespace troupe::chaos
