#include "actors/trees/lightgbm_text.hpp"

#include <fmt/core.h>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <stdexcept>

#include "actors/trees/pandas_categories.hpp"

namespace troupe::trees {
namespace {

// The bits of decision_type.
constexpr unsigned is_categorical = 1;
constexpr unsigned defaults_left = 2;
constexpr unsigned zero_is_missing = 4;
constexpr unsigned nan_is_missing = 8;
constexpr double max_zero = 1e-35F;
constexpr std::size_t max_category_edges = std::size_t{1} << 24U;

/// The lines "key=values" of the header or of one tree.
class text_section {
 public:
  /// Takes the lines up to the next tree or the end of the trees.
  text_section(std::string_view& text, std::string name) : name_(std::move(name)) {
    tables::take_line(text);
    while (!text.starts_with("Tree=") && !text.starts_with("end of trees")) {
      require(!text.empty(), "the file is cut: the line 'end of trees' is missing");
      const std::string_view line = trimmed(tables::take_line(text));
      const std::size_t sign = line.find('=');
      if (line.empty()) continue;
      require(lines_.emplace(line.substr(0, sign), line.substr(sign + 1)).second,
              "a key occurs twice");
    }
  }

  void require(bool holds, std::string_view defect) const {
    if (!holds) throw std::invalid_argument(concat({name_, ": ", defect}));
  }
  [[nodiscard]] bool has(std::string_view key) const { return lines_.contains(key); }

  [[nodiscard]] std::vector<std::string_view> words(std::string_view key) const {
    std::vector<std::string_view> out;
    for (std::string_view rest = has(key) ? lines_.at(key) : ""; !rest.empty();) {
      out.push_back(rest.substr(0, rest.find(' ')));
      rest.remove_prefix(std::min(rest.size(), out.back().size() + 1));
    }
    return out;
  }

  template <class Number>
  [[nodiscard]] std::vector<Number> numbers(std::string_view key, std::size_t count) const {
    std::vector<Number> out;
    for (const std::string_view word : words(key)) {
      const auto number = parse_number<Number>(word);
      if (!number) require(false, concat({key, " cannot be ", tables::quoted_cell(word)}));
      out.push_back(*number);
    }
    require(out.size() == count, fmt::format("{} has {} values, not {}", key, out.size(), count));
    return out;
  }
  [[nodiscard]] std::size_t count(std::string_view key) const {
    return numbers<std::uint32_t>(key, 1).at(0);
  }

 private:
  std::string name_;
  std::map<std::string_view, std::string_view> lines_;
};

void set_threshold(node& split, double threshold, unsigned decision) {
  const bool has_default = (decision & (zero_is_missing | nan_is_missing)) != 0;
  const bool zero_goes_left = 0 <= threshold;
  split.edges = {threshold};
  split.missing_goes_left = has_default ? (decision & defaults_left) != 0 : zero_goes_left;
  if ((decision & zero_is_missing) == 0 || split.missing_goes_left == zero_goes_left) return;
  split.edges.insert(split.edges.end(), {just_below(-max_zero), max_zero});
  std::ranges::sort(split.edges);
}

// LightGBM sends the listed categories to the left, and rounds towards zero.
void set_categories(node& split, std::span<const std::uint32_t> bits) {
  for (std::size_t category = 0; category < bits.size() * 32; ++category) {
    if ((bits[category / 32] >> category % 32 & 1U) != 0) split.add_category(category);
  }
  if (!split.edges.empty() && split.edges.front() < 0) split.edges.front() = -1;
  std::swap(split.left, split.right);
  split.missing_goes_left = true;
}

void read_decisions(const text_section& lines, std::span<node> splits, std::size_t& edges) {
  const auto thresholds = lines.numbers<double>("threshold", splits.size());
  const auto decisions = lines.numbers<std::uint32_t>("decision_type", splits.size());
  const std::size_t sets = lines.count("num_cat");
  const auto bounds = lines.numbers<std::uint32_t>("cat_boundaries", sets == 0 ? 0 : sets + 1);
  const auto bits = lines.numbers<std::uint32_t>("cat_threshold", sets == 0 ? 0 : bounds.back());
  lines.require(std::ranges::is_sorted(bounds), "cat_boundaries do not ascend");
  std::vector<bool> is_used(sets);
  for (std::size_t index = 0; index < splits.size(); ++index) {
    const double threshold = thresholds[index];
    if ((decisions[index] & is_categorical) == 0) {
      set_threshold(splits[index], threshold, decisions[index]);
      continue;
    }
    lines.require(threshold >= 0 && threshold < static_cast<double>(sets),
                  "a split names a set of categories that does not exist");
    const auto set = static_cast<std::size_t>(threshold);
    lines.require(!is_used[set], "two splits name one set of categories");
    is_used[set] = true;
    const auto words = std::span(bits).subspan(bounds[set], bounds[set + 1] - bounds[set]);
    lines.require(edges + words.size() * 32 <= max_category_edges,
                  "the splits list more than 8 million categories");
    set_categories(splits[index], words);
    edges += splits[index].edges.size();
  }
}

std::vector<node> read_text_nodes(const text_section& lines, std::size_t& category_edges) {
  lines.require(!lines.has("is_linear") || lines.count("is_linear") == 0,
                "linear leaves are not supported; train without linear_tree");
  const auto values = lines.numbers<double>("leaf_value", lines.count("num_leaves"));
  lines.require(!values.empty(), "it has no leaf");
  if (values.size() == 1) return {{.value = values[0]}};
  const std::size_t splits = values.size() - 1;
  const auto features = lines.numbers<std::uint32_t>("split_feature", splits);
  const auto left = lines.numbers<std::int32_t>("left_child", splits);
  const auto right = lines.numbers<std::int32_t>("right_child", splits);
  const auto covers = lines.numbers<double>("internal_count", splits);
  const auto leaf_covers = lines.numbers<double>("leaf_count", values.size());
  const auto index_of = [&](std::int64_t child) {
    const auto first_leaf = static_cast<std::int64_t>(splits);
    lines.require(child != 0, "the root is a child, so the tree is circular");
    lines.require(child < first_leaf, "a child does not exist");
    return static_cast<std::uint32_t>(child < 0 ? first_leaf - child - 1 : child);
  };
  std::vector<node> nodes;
  nodes.reserve(splits + values.size());
  for (std::size_t index = 0; index < splits; ++index) {
    nodes.push_back({.left = index_of(left[index]),
                     .right = index_of(right[index]),
                     .feature = features[index],
                     .cover = covers[index]});
  }
  read_decisions(lines, nodes, category_edges);
  for (std::size_t index = 0; index < values.size(); ++index)
    nodes.push_back({.value = values[index], .cover = leaf_covers[index]});
  return nodes;
}

link lightgbm_link(std::string_view objective) {
  using tables::is_among;
  if (is_among(objective, "binary multiclassova cross_entropy xentropy")) return link::sigmoid;
  if (is_among(objective, "cross_entropy_lambda xentlambda")) return link::softplus;
  if (is_among(objective, "poisson gamma tweedie")) return link::exp;
  if (objective == "multiclass") return link::softmax;
  if (is_among(objective,
               "regression regression_l1 huber fair quantile mape lambdarank rank_xendcg custom"))
    return link::identity;
  throw std::invalid_argument(concat({"unknown objective ", tables::quoted_cell(objective)}));
}

void read_text_objective(const text_section& header, model_content& out) {
  const std::vector<std::string_view> words = header.words("objective");
  if (!words.empty()) out.output_link = lightgbm_link(words.front());
  for (const std::string_view word : words) {
    if (word == "sqrt") out.output_link = link::signed_square;
    if (word.starts_with("sigmoid:"))
      out.link_factor = parse_number<double>(word.substr(word.find(':') + 1)).value_or(0);
  }
  header.require(out.link_factor > 0, "sigmoid must be a positive number");
  const std::size_t rounds = out.trees.size() / out.base_scores.size();
  if (header.has("average_output") && rounds > 0) out.link_factor /= static_cast<double>(rounds);
}

}  // namespace

model_content read_lightgbm_text(std::string_view text) {
  const text_section header(text, "header");
  header.require(tables::is_among(join(header.words("version"), ""), "v2 v3 v4"),
                 "the version is not v2, v3 or v4");
  const std::size_t outputs = header.count("num_tree_per_iteration");
  if (outputs == 0 || outputs > max_outputs)
    throw std::invalid_argument("a model has 1 to 4,096 classes");
  model_content out{.features = header.count("max_feature_idx") + 1,
                    .base_scores = std::vector<double>(outputs)};
  const std::vector<std::string_view> names = header.words("feature_names");
  out.feature_names.assign(names.begin(), names.end());
  for (std::size_t category_edges = 0; text.starts_with("Tree=");) {
    const text_section lines(text, fmt::format("tree {}", out.trees.size()));
    out.trees.push_back({read_text_nodes(lines, category_edges), out.trees.size() % outputs});
  }
  header.require(
      out.trees.size() % outputs == 0 &&
          (!header.has("tree_sizes") || header.words("tree_sizes").size() == out.trees.size()),
      "it names another number of trees than the file has");
  read_text_objective(header, out);
  read_pandas_categories(text, header.words("feature_infos"), out);
  return out;
}

}  // namespace troupe::trees
