#include "chaos/linearizability/shrink.hpp"

#include <utility>

namespace troupe::chaos {
namespace {

void add_overlapping(key_history& part, const recorded_call& call) {
  if (!is_read(call)) part.calls.emplace_back(call).is_optional = true;
}

key_history part_until(const key_history& history, std::uint64_t last_event) {
  key_history part{history.state};
  for (const recorded_call& call : history.calls) {
    if (call.begun > last_event) break;
    if (call.ended <= last_event) {
      part.calls.push_back(call);
    } else {
      add_overlapping(part, call);
    }
  }
  return part;
}

/// A read tells the state, so the calls that ended before it began are not needed.
key_history part_after(const key_history& history, const recorded_call& read) {
  key_history part{read.response.value()};
  for (const recorded_call& call : history.calls) {
    if (call.ended == 0 || call.begun > read.ended) {
      part.calls.push_back(call);
    } else if (call.ended > read.begun) {
      add_overlapping(part, call);
    }
  }
  return part;
}

}  // namespace

key_history shrink_history(const key_history& history, std::uint64_t last_event,
                           const sequential_model& model, history_limits budget) {
  key_history smallest = part_until(history, last_event);
  const auto keep_if_violated = [&](key_history part) {
    if (search_order(part, model, budget).verdict != history_verdict::violated) return false;
    smallest = std::move(part);
    return true;
  };
  for (std::size_t index = smallest.calls.size(); index-- > 0 && budget.max_steps > 0;) {
    // The last response may be no state of the model at all.
    const recorded_call& call = smallest.calls[index];
    if (is_read(call) && call.ended < last_event && keep_if_violated(part_after(smallest, call)))
      break;
  }
  for (std::size_t index = smallest.calls.size(); index-- > 0 && budget.max_steps > 0;) {
    if (!is_read(smallest.calls[index])) continue;
    key_history part = smallest;
    part.calls.erase(part.calls.begin() + static_cast<std::ptrdiff_t>(index));
    keep_if_violated(std::move(part));
  }
  return smallest;
}

}  // namespace troupe::chaos
