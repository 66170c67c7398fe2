#pragma once

#include <troupe/module.hpp>

#include <concepts>
#include <functional>
#include <memory>
#include <span>
#include <vector>

#include "runtime/node/running_tree.hpp"
#include "runtime/node/tree.hpp"

namespace troupe::telemetry {
class recent_warnings;
}  // namespace troupe::telemetry

namespace troupe::detail {

/// The node as the runtime's own modules see it: the services of the program, the store and the cluster.
struct node_context {
  const tree_parts& parts;
  running_tree& tree;
  const module_list* modules = nullptr;  // Those that are not constructed yet are null.
  std::span<const module_declaration* const> declarations = {};
  // As in `node`. They ask the tree and block, and may be called once all modules are constructed.
  std::function<std::vector<component_health>()> health_report = {};
  std::function<std::vector<breaker_report>()> breakers = {};
  std::function<bool()> has_started = {};      // whether all modules have added their services
  const module_parts* program_parts = &parts;  // for the modules that are not built in
  telemetry::recent_warnings* warnings = nullptr;  // never null in a `node_core`
};

/// A module as `node_core` takes it.
struct module_factory {
  using function = std::function<std::unique_ptr<node_module>(const node_context&)>;

  template <std::convertible_to<function> Make>
  // NOLINTNEXTLINE(google-explicit-constructor): a function is a module without a declaration
  module_factory(Make construct, std::shared_ptr<const module_declaration> declared = {})
      : make(std::move(construct)), declaration(std::move(declared)) {}

  function make;
  std::shared_ptr<const module_declaration> declaration;
};

/// The modules of a program, followed by those of the runtime.
[[nodiscard]] inline std::vector<module_factory> module_factories(
    const std::vector<module_definition>& of_program,
    const std::vector<module_factory>& of_runtime) {
  std::vector<module_factory> out;
  out.reserve(of_program.size() + of_runtime.size());
  for (const auto& module : of_program) {
    const bool is_built_in = module.declaration && module.declaration->is_built_in;
    const auto construct = [make = module.make, is_built_in](const node_context& node) {
      const module_parts* parts = is_built_in ? &node.parts : node.program_parts;
      return make({*parts, node.tree, &node});
    };
    out.emplace_back(construct, module.declaration);
  }
  out.insert(out.end(), of_runtime.begin(), of_runtime.end());
  return out;
}

}  // namespace troupe::detail
