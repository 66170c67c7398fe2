#pragma once

#include <troupe/module.hpp>

#include <functional>
#include <memory>
#include <vector>

#include "runtime/node/running_tree.hpp"
#include "runtime/node/tree.hpp"

namespace troupe::detail {

/// The node as the runtime's own modules see it: the services of the program, and the cluster.
struct node_context {
  const tree_parts& parts;
  running_tree& tree;
};

using module_factory = std::function<std::unique_ptr<node_module>(const node_context&)>;

/// The modules of a program, followed by those of the runtime, which may depend on them.
[[nodiscard]] inline std::vector<module_factory> module_factories(
    const std::vector<module_definition>& of_program,
    const std::vector<module_factory>& of_runtime) {
  std::vector<module_factory> out;
  out.reserve(of_program.size() + of_runtime.size());
  for (const auto& module : of_program) {
    out.emplace_back([make = module.make](const node_context& node) {
      return make({node.parts, node.tree});
    });
  }
  out.insert(out.end(), of_runtime.begin(), of_runtime.end());
  return out;
}

}  // namespace troupe::detail
