#include "runtime/node/tree.hpp"

#include <troupe/module/configured_children.hpp>

#include <iterator>
#include <utility>

#include "runtime/node/sla_branch.hpp"

namespace troupe::detail {

supervisor_plan make_tree(const tree_parts& parts, std::vector<module_children> modules) {
  std::vector<supervised_child> monitors;
  std::vector<supervised_child> branches;
  for (auto& added : modules) {
    std::ranges::move(added.monitors, std::back_inserter(monitors));
    std::ranges::move(added.branches, std::back_inserter(branches));
  }
  supervisor_plan root{root_rules(parts, strategy::rest_for_one), {}, {}};
  root.children.push_back(sla_branch(parts, std::move(monitors)));
  std::ranges::move(branches, std::back_inserter(root.children));
  return root;
}

}  // namespace troupe::detail
