#pragma once

#include <optional>
#include <string>
#include <vector>

#include <troupe/node.hpp>
#include <troupe/objective_status.hpp>

namespace troupe::detail {

/// Derives the health of each top-level component from a snapshot of the tree. A component is
/// unhealthy if it does not run, and degraded if an actor below it does not. The report of a node
/// that is not ready has only the component "node", which is unhealthy.
[[nodiscard]] std::vector<component_health> evaluate_health(const tree_snapshot& tree, bool ready);

/// An objective is degraded if it is at risk or its metric is missing, and unhealthy if it is
/// violated.
[[nodiscard]] component_health evaluate_objective(const objective_status& status);

/// A breaker is degraded if it is not closed or its dependency is not connected. Returns `nullopt`
/// for all others.
[[nodiscard]] std::optional<component_health> evaluate_breaker(const breaker_report& breaker);

[[nodiscard]] component_health evaluate_hung_threads(std::uint32_t count, bool is_live);

/// Everything on which the health of a node depends, except for what its modules report.
struct node_condition {
  tree_snapshot tree;
  bool ready = false;
  bool live = true;
  std::vector<objective_status_ptr> objectives = {};
  std::vector<breaker_report> breakers = {};
};

/// The health of each component of a node, those of its tree first.
[[nodiscard]] std::vector<component_health> evaluate_node(const node_condition& condition);

/// The worst health of all components.
[[nodiscard]] health overall(const std::vector<component_health>& components) noexcept;

/// From 0 to 1, by the formula in docs/guides/anomalies.md.
struct health_scores {
  double node = 1;
  std::vector<double> components = {};  // in the order of the report
};

[[nodiscard]] health_scores score_health(const std::vector<component_health>& components,
                                         const std::vector<objective_status_ptr>& objectives);

}  // namespace troupe::detail
