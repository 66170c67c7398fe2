#pragma once

#include <troupe/module_declaration.hpp>

#include "actors/modules/tracing/trace_baseline.hpp"
#include "runtime/shared/optional_store.hpp"

// The baseline of each node in the store, with a row for each trace and incident. Reading and writing block.

namespace troupe::tracing {

/// Adds the tables without making the store a need.
void declare_baseline_tables(module_declaration& module);

struct restored_baseline {
  trace_baseline content = {};
  std::size_t unusable_rows = 0;  // damaged, or of another version
};

[[nodiscard]] result<restored_baseline> read_baseline(const store::optional_store& tables,
                                                      const std::string& node);

/// Writes the difference to what is stored, and deletes the rows of any node that are too old.
[[nodiscard]] error write_baseline(const store::optional_store& tables, const std::string& node,
                                   const trace_baseline& baseline);

}  // namespace troupe::tracing
