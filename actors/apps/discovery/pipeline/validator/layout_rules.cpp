#include "actors/apps/discovery/pipeline/validator/layout_rules.hpp"

#include <algorithm>
#include <numeric>
#include <variant>

#include "actors/apps/discovery/pipeline/statistics/unseen.hpp"

namespace troupe::validator {

namespace {

/// BER trees and text lines determine their own size, so a layout with one of them takes any size.
bool has_any_size(const body& elements) {
  return std::ranges::any_of(elements, [](const element& element) {
    return std::holds_alternative<ber_tree>(element.node) ||
           std::holds_alternative<text_lines>(element.node);
  });
}

bool is_only_tree(const message_type& type) {
  return type.elements.size() == 1 && std::holds_alternative<ber_tree>(type.elements.front().node);
}

/// If a type has more sizes than can be listed, the list is empty and no size counts as new. Such a
/// type has many messages.
double chance_of_new_layout(const message_type& type) {
  const auto seen_once = has_any_size(type.elements)
                             ? 0
                             : std::ranges::count(type.ends.sizes, std::uint64_t{1},
                                                  [](const auto& s) { return s.seen; });
  return statistics::chance_of_unseen(static_cast<std::uint64_t>(seen_once), type.seen);
}

}  // namespace

layout_rules::layout_rules(const format& format) : settled_(format.types.size(), false) {
  std::uint64_t total = 0;
  std::uint64_t other_than_trees = 0;
  for (const auto& type : format.types) {
    total += type.seen;
    if (!is_only_tree(type)) other_than_trees += type.seen;
  }
  if (statistics::chance_of_unseen(other_than_trees, total) <= max_rejected_ratio) {
    for (std::size_t i = 0; i < settled_.size(); ++i) settled_[i] = is_only_tree(format.types[i]);
    expects_only_trees_ = true;
    return;
  }
  std::vector<std::size_t> order(format.types.size());
  std::iota(order.begin(), order.end(), std::size_t{0});
  std::ranges::stable_sort(order, {},
                           [&](std::size_t i) { return chance_of_new_layout(format.types[i]); });
  double rejected = 0;
  for (const auto i : order) {
    rejected += chance_of_new_layout(format.types[i]) * static_cast<double>(format.types[i].seen);
    if (rejected > max_rejected_ratio * static_cast<double>(total)) break;
    settled_[i] = true;
  }
}

}  // namespace troupe::validator
