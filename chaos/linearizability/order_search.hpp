#pragma once

#include <troupe/linearizability.hpp>

namespace troupe::chaos {

/// The calls of one key in the order of their starts, and its state before them. Each read has a response.
struct key_history {
  std::string state;
  std::vector<recorded_call> calls = {};
};

[[nodiscard]] inline bool is_read(const recorded_call& call) { return call.operation == "read"; }

struct order_result {
  history_verdict verdict = history_verdict::inconclusive;
  std::uint64_t last_event = 0;  // Of a violation: later events have no part in it.
};

/// Looks for an order of the calls that respects their times and the model. Takes its steps from `budget`.
[[nodiscard]] order_result search_order(const key_history& history, const sequential_model& model,
                                        history_limits& budget);

}  // namespace troupe::chaos
