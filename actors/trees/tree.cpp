#include "actors/trees/tree.hpp"

#include <fmt/core.h>

#include <stdexcept>
#include <utility>

namespace troupe::trees {

void node::add_category(std::size_t category) {
  const double lower = just_below(static_cast<double>(category));
  if (!edges.empty() && edges.back() == lower) {
    edges.pop_back();
  } else {
    edges.push_back(lower);
  }
  edges.push_back(just_below(static_cast<double>(category + 1)));
}

double tree::value_of(std::span<const double> row) const {
  const node* next = nodes.data();
  while (!next->is_leaf())
    next = &nodes[next->goes_left(row[next->feature]) ? next->left : next->right];
  return next->value;
}

std::size_t tree::checked_depth(std::size_t features) const {
  std::vector<bool> is_reached(nodes.size());
  std::vector<std::pair<std::size_t, std::size_t>> open{{0, 0}};
  std::size_t deepest = 0;
  while (!open.empty()) {
    const std::size_t index = open.back().first;
    const std::size_t depth = open.back().second;
    open.pop_back();
    const auto require = [index](bool holds, std::string_view defect) {
      if (!holds) throw std::invalid_argument(fmt::format("node {} {}", index, defect));
    };
    require(index < nodes.size(), "does not exist");
    require(!is_reached[index], "is reached twice, so the tree is circular");
    require(depth <= max_depth, "is deeper than 1,024 splits");
    is_reached[index] = true;
    deepest = std::max(deepest, depth);
    const node& next = nodes[index];
    require(std::isfinite(next.value) && std::isfinite(next.cover) && next.cover >= 0,
            "has an impossible value or weight");
    if (next.is_leaf()) continue;
    require(next.feature < features, "tests a feature that the model does not have");
    require(std::ranges::none_of(next.edges, [](double edge) { return std::isnan(edge); }),
            "has a threshold that is no number");
    open.insert(open.end(), {{next.left, depth + 1}, {next.right, depth + 1}});
  }
  return deepest;
}

}  // namespace troupe::trees
