#pragma once

#include <troupe/module_declaration.hpp>
#include <troupe/result.hpp>

#include <cstddef>
#include <span>
#include <vector>

namespace troupe::detail {

/// What follows from the declarations of a node's modules, before any of them exists.
struct module_plan {
  // Indexes into the list. A module starts after those that it needs or uses, and stops before them.
  // Otherwise both keep the order of the list, but foundations start first and stop last.
  std::vector<std::size_t> start_order;
  std::vector<std::size_t> stop_order;
  std::vector<const module_declaration*> declarations;  // in the order of the start; none is null
  std::vector<config_key> keys;                         // of the node and of all modules
  std::vector<objective> objectives;                    // the enabled ones that the modules declare
};

/// A null entry stands for a module without a declaration; the others must outlive the plan. Returns
/// `bad_config` if a declaration is invalid, if two have one name, key, table, objective or tab, if a needed
/// module is missing, or if needs form a circle.
[[nodiscard]] result<module_plan> plan_modules(std::span<const module_declaration* const> modules);

/// Adds the objectives of the modules that the settings neither have nor have disabled. Returns `bad_config`
/// if the program has given a module's key a value that a file could not give it.
[[nodiscard]] result<options> complete_settings(options settings, const module_plan& plan);

}  // namespace troupe::detail
