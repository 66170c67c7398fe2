#include "actors/apps/discovery/pipeline/classifier/random_forest.hpp"

#include <algorithm>
#include <numeric>

#include <troupe/rng.hpp>

#include "actors/apps/discovery/pipeline/classifier/features.hpp"

namespace troupe::classifier {
namespace {

constexpr int splits_tried = 24;

using attributes = message_attributes;
using tree_node = random_forest::node;

}  // namespace

// The first ten bytes are there twice, so that they are tried more often. A byte that is missing is -1.
attributes attributes_of(std::span<const std::uint8_t> bytes, std::uint32_t wire_bytes) {
  attributes values{};
  auto add = [next = values.begin()](auto value) mutable {
    *next++ = static_cast<std::int16_t>(value);
  };
  const auto byte = [&](std::size_t offset) {
    return offset < bytes.size() ? int{bytes[offset]} : -1;
  };
  const auto size = static_cast<int>(std::min(wire_bytes, 32'767U));
  add(size);
  add(begins_with_text(bytes));
  add(std::ranges::count(bytes, 0));
  for (std::size_t offset = 0; offset < 32; ++offset) add(byte(offset));
  for (std::size_t offset = 0; offset < 10; ++offset) {
    add(byte(offset));
    add((size - byte(offset)) & 0xff);
  }
  return values;
}

namespace {

std::vector<attributes> first_messages(const flow_opening& opening) {
  std::vector<attributes> messages;
  for (const auto dir : {direction::client_to_server, direction::server_to_client})
    if (const auto first = std::ranges::find(opening.segments, dir, &segment::dir);
        first != opening.segments.end())
      messages.push_back(attributes_of(opening.payload(*first), first->wire_size));
  return messages;
}

// Returns 0 for the first child and 1 for the second.
std::uint32_t side_of(const tree_node& split, const attributes& values) {
  const auto value = values[split.attribute];
  return static_cast<std::uint32_t>(value > split.value) |
         (static_cast<std::uint32_t>(value < split.value) & split.tests_equality);
}

struct forest_row {
  attributes values;
  std::uint8_t label = 0;
};

// The larger the result, the lower is the Gini impurity of both sides. It is 0 if one is empty.
double purity_of(const tree_node& split, std::span<const forest_row*> rows) {
  std::array<std::array<int, 2>, 256> counts{};
  std::array<double, 2> sizes{};
  std::array<double, 2> squares{};
  for (const auto* row : rows) {
    const auto side = side_of(split, row->values);
    squares[side] += 2 * counts[row->label][side]++ + 1;
    ++sizes[side];
  }
  return sizes[0] == 0 || sizes[1] == 0 ? 0 : squares[0] / sizes[0] + squares[1] / sizes[1];
}

void grow(std::vector<tree_node>& nodes, std::size_t index, std::span<const forest_row*> rows,
          rng& random) {
  nodes[index].value = rows[random.below(rows.size())]->label;
  if (std::ranges::all_of(rows, [&](const auto* row) { return row->label == rows[0]->label; }))
    return;
  double best_purity = 0;
  for (int i = 0; i < splits_tried; ++i) {
    const auto& values = rows[random.below(rows.size())]->values;
    const auto attribute = static_cast<std::uint8_t>(random.below(values.size()));
    const tree_node split{.children = static_cast<std::uint32_t>(nodes.size()),
                          .value = values[attribute],
                          .attribute = attribute,
                          .tests_equality = static_cast<std::uint8_t>(random.chance(0.7))};
    const auto purity = purity_of(split, rows);
    if (purity > best_purity) nodes[index] = split;
    best_purity = std::max(best_purity, purity);
  }
  const auto split = nodes[index];
  if (split.children == 0) return;
  const auto middle = std::partition(
      rows.begin(), rows.end(), [&](const auto* row) { return side_of(split, row->values) == 0; });
  nodes.resize(nodes.size() + 2);
  grow(nodes, split.children, {rows.begin(), middle}, random);
  grow(nodes, split.children + 1, {middle, rows.end()}, random);
}

}  // namespace

void random_forest::vote(const flow_opening& opening, std::span<float> fractions) const {
  std::ranges::fill(fractions, 0.0F);
  if (nodes.empty()) return;
  const auto messages = first_messages(opening);
  for (const auto& values : messages) {
    for (auto current : std::span(nodes).first(tree_count)) {
      while (current.children != 0) current = nodes[current.children + side_of(current, values)];
      fractions[static_cast<std::size_t>(current.value)] +=
          1 / static_cast<float>(tree_count * messages.size());
    }
  }
}

bool random_forest::is_valid(std::size_t label_count) const {
  for (std::size_t index = 0; index < nodes.size(); ++index) {
    const auto& current = nodes[index];
    const bool is_leaf =
        current.children == 0 && static_cast<std::size_t>(current.value) < label_count;
    const bool is_split = current.children > index && current.children < nodes.size() - 1 &&
                          current.attribute < attributes().size();
    if (!is_leaf && !is_split) return false;
  }
  return nodes.empty() || nodes.size() >= tree_count;
}

random_forest learn_forest(std::span<const opening_example> examples) {
  if (examples.empty()) return {};
  std::vector<forest_row> table;
  for (const auto& example : examples)
    for (const auto& values : first_messages(example.opening))
      table.push_back({values, static_cast<std::uint8_t>(example.label)});
  std::vector<const forest_row*> rows(table.size());
  std::iota(rows.begin(), rows.end(), table.data());
  random_forest forest{std::vector<tree_node>(random_forest::tree_count)};
  rng random(1);
  for (std::size_t root = 0; root < random_forest::tree_count; ++root)
    grow(forest.nodes, root, rows, random);
  return forest;
}

}  // namespace troupe::classifier
