#include <algorithm>
#include <numeric>

#include "actors/discovery/pipeline/classifier_members/members.hpp"

namespace troupe::classifier {
namespace {

constexpr std::size_t tree_count = 100;
constexpr int splits_tried = 24;

using attributes = std::vector<int>;

// The attributes of the first message of each direction. A byte that is missing is -1.
std::vector<attributes> attributes_of(const flow_opening& opening) {
  std::vector<attributes> messages;
  for (const auto dir : {direction::client_to_server, direction::server_to_client}) {
    const auto first = std::ranges::find(opening.segments, dir, &segment::dir);
    if (first == opening.segments.end()) continue;
    const auto bytes = opening.payload(*first);
    const auto byte = [&](std::size_t offset) {
      return offset < bytes.size() ? int{bytes[offset]} : -1;
    };
    const auto size = static_cast<int>(first->wire_size);
    auto& values = messages.emplace_back(
        attributes{static_cast<int>(opening.l4), size, begins_with_text(bytes) ? 1 : 0,
                   static_cast<int>(std::ranges::count(bytes, 0))});
    for (std::size_t offset = 0; offset < 32; ++offset) values.push_back(byte(offset));
    for (std::size_t offset = 0; offset < 10; ++offset)
      values.insert(values.end(), {byte(offset), (size - byte(offset)) & 0xff});
  }
  return messages;
}

struct forest_row {
  attributes values;
  std::size_t label = 0;
};

struct tree_node {
  std::size_t attribute = 0;
  int value = 0;
  bool tests_equality = false;  // Most bytes are codes, which have no order.
  std::size_t children = 0;     // the index of the first of two; 0 for a leaf
  std::size_t label = 0;

  [[nodiscard]] bool matches(const attributes& values) const {
    return tests_equality ? values[attribute] == value : values[attribute] <= value;
  }
};

// The larger the result, the lower is the Gini impurity of both sides. It is 0 if one is empty.
double purity_of(const tree_node& split, std::span<const forest_row*> rows,
                 std::size_t label_count) {
  std::vector<std::array<double, 2>> counts(label_count);
  std::array<double, 2> sizes{};
  std::array<double, 2> squares{};
  for (const auto* row : rows) {
    const std::size_t side = split.matches(row->values) ? 0 : 1;
    squares[side] += 2 * counts[row->label][side]++ + 1;
    ++sizes[side];
  }
  return sizes[0] == 0 || sizes[1] == 0 ? 0 : squares[0] / sizes[0] + squares[1] / sizes[1];
}

void grow(std::vector<tree_node>& nodes, std::size_t index, std::span<const forest_row*> rows,
          std::size_t label_count, rng& random) {
  nodes[index].label = rows[random.below(rows.size())]->label;
  if (std::ranges::all_of(rows, [&](const auto* row) { return row->label == rows[0]->label; }))
    return;
  double best_purity = 0;
  for (int i = 0; i < splits_tried; ++i) {
    const auto& values = rows[random.below(rows.size())]->values;
    const auto attribute = random.below(values.size());
    const tree_node split{.attribute = attribute,
                          .value = values[attribute],
                          .tests_equality = random.chance(0.7),
                          .children = nodes.size()};
    const auto purity = purity_of(split, rows, label_count);
    if (purity > best_purity) nodes[index] = split;
    best_purity = std::max(best_purity, purity);
  }
  const auto split = nodes[index];
  if (split.children == 0) return;
  const auto middle = std::partition(rows.begin(), rows.end(),
                                     [&](const auto* row) { return split.matches(row->values); });
  nodes.resize(nodes.size() + 2);
  grow(nodes, split.children, {rows.begin(), middle}, label_count, random);
  grow(nodes, split.children + 1, {middle, rows.end()}, label_count, random);
}

}  // namespace

member_model train_random_forest(std::span<const member_example> examples, std::size_t label_count,
                                 rng& random) {
  std::vector<forest_row> table;
  for (const auto& example : examples)
    for (auto& values : attributes_of(example.opening))
      table.push_back({std::move(values), example.label});
  std::vector<const forest_row*> rows(table.size());
  std::iota(rows.begin(), rows.end(), table.data());
  std::vector<tree_node> nodes(tree_count);  // The roots come first.
  for (std::size_t root = 0; root < tree_count; ++root)
    grow(nodes, root, rows, label_count, random);
  return [nodes, label_count](const flow_opening& opening) {
    std::vector<float> probabilities(label_count);
    const auto messages = attributes_of(opening);
    for (const auto& values : messages) {
      for (auto node : std::span(nodes).first(tree_count)) {
        while (node.children != 0) node = nodes[node.children + (node.matches(values) ? 0 : 1)];
        probabilities[node.label] += 1 / static_cast<float>(tree_count * messages.size());
      }
    }
    return probabilities;
  };
}

}  // namespace troupe::classifier
