#pragma once

#include <string>
#include <string_view>

namespace troupe::test {

/// One tree: -4 up to a duration of 10, else 1 for the categories 0 and 2 of dns_labels, else 4. The
/// text `before` in it becomes `after`.
inline std::string small_model(std::string_view before = {}, std::string_view after = {}) {
  std::string text = R"(tree
version=v4
num_tree_per_iteration=1
max_feature_idx=1
objective=binary sigmoid:1
feature_names=duration dns_labels

Tree=0
num_leaves=3
num_cat=1
split_feature=0 1
threshold=10 0
decision_type=8 1
left_child=-1 -2
right_child=1 -3
leaf_value=-4 1 4
leaf_count=2 1 1
internal_count=4 2
cat_boundaries=0 1
cat_threshold=5

end of trees)";
  return text.replace(text.find(before), before.size(), after);
}

}  // namespace troupe::test
