#pragma once

#include <troupe/discovery.hpp>
#include <troupe/module/thread_clock.hpp>

#include "runtime/apps/discovery/additions.hpp"

// The additions for callers in C++, which get them as members of the result.

namespace troupe::detail {

using outcome_callback = std::function<void(discovery_outcome)>;

struct addition_parts {
  std::shared_ptr<const node_steps> steps;  // They must not block.
  std::shared_ptr<const thread_clock> clock;
  std::shared_ptr<const model_calls> versions = {};
  std::function<void(finding)> report = {};
};

[[nodiscard]] inline bool wants_additions(const discovery_request& request) {
  return request.explain || request.assess || request.summary;
}

/// Prepares the input of the request, and returns the callback for its outcome. That runs the steps one after the
/// other, until shortly before the deadline, and then calls `done`, which must not throw.
[[nodiscard]] result<outcome_callback> with_additions(discovery_request& request,
                                                      const addition_parts& parts,
                                                      const outcome_callback& done);

}  // namespace troupe::detail
