#pragma once

#include <troupe/node.hpp>
#include <troupe/store.hpp>

#include "runtime/modules/privacy/catalog.hpp"

namespace troupe::privacy {

struct inspected_node {
  const durable_store& database;
  const catalog& data;
  options settings;  // as of the last reload
  std::vector<component_health> components;
  std::vector<objective_status_ptr> objectives;
  std::int64_t now_ms = 0;  // since 1970
};

/// Checks a node against the criteria of SOC 2 that it can show. A check whose evidence cannot be read fails.
[[nodiscard]] json compliance_report(const inspected_node& node);

}  // namespace troupe::privacy
