#include "actors/apps/explanation/forest_shap.hpp"

#include <fmt/core.h>

#include <stdexcept>

#include "actors/trees/contributions.hpp"

namespace troupe::explanation {
namespace {

using classifier::random_forest;

constexpr std::size_t first_byte_attribute = 3;
constexpr std::size_t first_paired_attribute = first_byte_attribute + 32;

bool is_size_less_byte(std::size_t attribute) {
  return attribute >= first_paired_attribute && (attribute - first_paired_attribute) % 2 == 1;
}

struct leaf_counts {
  std::uint32_t all = 1;
  std::uint32_t of_label = 0;
};

std::vector<leaf_counts> count_leaves(const random_forest& forest, std::size_t label) {
  std::vector<leaf_counts> counts(forest.nodes.size());
  for (std::size_t index = counts.size(); index-- > 0;) {
    const std::uint32_t first = forest.nodes[index].children;
    counts[index].of_label = static_cast<std::size_t>(forest.nodes[index].value) == label ? 1 : 0;
    if (first == 0) continue;
    counts[index] = {counts[first].all + counts[first + 1].all,
                     counts[first].of_label + counts[first + 1].of_label};
    if (counts[index].all > counts.size()) throw std::invalid_argument("the trees share nodes");
  }
  return counts;
}

// A branch whose leaves agree about the label becomes one leaf, which changes no Shapley value.
trees::tree pruned_tree(const random_forest& forest, std::uint32_t root,
                        std::span<const leaf_counts> counts) {
  trees::tree out;
  for (std::vector<std::uint32_t> sources{root}; out.nodes.size() < sources.size();) {
    const random_forest::node& source = forest.nodes[sources[out.nodes.size()]];
    const leaf_counts leaves = counts[sources[out.nodes.size()]];
    trees::node& added = out.nodes.emplace_back();
    added.cover = leaves.all;
    if (leaves.of_label == leaves.all) added.value = 1.0 / random_forest::tree_count;
    if (leaves.of_label == leaves.all || leaves.of_label == 0) continue;
    const std::optional<std::size_t> byte = byte_of_attribute(source.attribute);
    added.feature = byte && !is_size_less_byte(source.attribute)
                        ? static_cast<std::uint32_t>(first_byte_attribute + *byte)
                        : source.attribute;
    added.left = static_cast<std::uint32_t>(sources.size());
    added.right = added.left + 1;
    const double value = source.value;
    const bool tests_equality = source.tests_equality % 2 == 1;
    added.edges = tests_equality ? std::vector{value - 1, value} : std::vector{value};
    if (tests_equality) std::swap(added.left, added.right);
    sources.insert(sources.end(), {source.children, source.children + 1});
  }
  return out;
}

}  // namespace

forest_shap::label_trees forest_shap::trees_of(std::size_t label) const {
  label_trees out;
  const std::vector<leaf_counts> counts = count_leaves(forest_, label);
  for (std::uint32_t root = 0; root < std::min(random_forest::tree_count, counts.size()); ++root) {
    const trees::tree& added = out.pruned.emplace_back(pruned_tree(forest_, root, counts));
    out.depth = std::max(out.depth, added.checked_depth(classifier::message_attributes().size()));
  }
  return out;
}

std::vector<double> forest_shap::contributions(const classifier::message_attributes& attributes,
                                               std::size_t label) {
  if (!by_label_.contains(label)) by_label_.emplace(label, trees_of(label));
  const label_trees& chosen = by_label_.at(label);
  return trees::contributions(chosen.pruned, chosen.depth,
                              std::vector<double>(attributes.begin(), attributes.end()));
}

std::optional<std::size_t> byte_of_attribute(std::size_t attribute) {
  if (attribute < first_byte_attribute) return std::nullopt;
  return attribute < first_paired_attribute ? attribute - first_byte_attribute
                                            : (attribute - first_paired_attribute) / 2;
}

std::string attribute_text(std::size_t attribute, int value) {
  if (attribute == 0) return fmt::format("its size is {}", value);
  if (attribute == 1) return value != 0 ? "it is text" : "it is no text";
  const std::optional<std::size_t> byte = byte_of_attribute(attribute);
  if (!byte) return fmt::format("it has {} zeros", value);
  if (is_size_less_byte(attribute)) return fmt::format("its size less byte {} is {}", *byte, value);
  return value < 0 ? fmt::format("it has no byte {}", *byte)
                   : fmt::format("byte {} is {:02x}", *byte, value);
}

}  // namespace troupe::explanation
