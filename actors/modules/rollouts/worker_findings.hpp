#pragma once

#include <string>

#include "actors/modules/rollouts/plan.hpp"

// Compares the worker processes of a canary with those of the active version, over all nodes.
// docs/guides/rollouts.md has the rules, and how often they are wrong.

namespace troupe::rollouts {

/// A text is a sentence for people, or empty.
struct worker_findings {
  arm_workers active = {};  // the sums of all nodes
  arm_workers canary = {};
  std::string proof = {};      // why a person must decide
  std::string suspicion = {};  // why the step must not pass yet
  std::string warning = {};    // Its memory grows, whether or not that stops it.
};

[[nodiscard]] worker_findings compare_workers(const rollout& running, const std::string& primary,
                                              const worker_reports& nodes);

}  // namespace troupe::rollouts
