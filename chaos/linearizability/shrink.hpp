#pragma once

#include "chaos/linearizability/order_search.hpp"

namespace troupe::chaos {

/// A small part of a history that is not linearizable up to `last_event`. Each step only weakens what the history claims,
/// so the part proves the violation by itself. Merely dropping a write would not: a later read might have seen it.
[[nodiscard]] key_history shrink_history(const key_history& history, std::uint64_t last_event,
                                         const sequential_model& model, history_limits budget);

}  // namespace troupe::chaos
