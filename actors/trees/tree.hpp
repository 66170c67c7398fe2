#pragma once

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

// Decision trees in one form, whichever library has trained them.

namespace troupe::trees {

inline constexpr std::size_t max_depth = 1'024;
inline constexpr std::size_t max_features = std::size_t{1} << 20U;
inline constexpr std::size_t max_outputs = 4'096;

/// A leaf or a split. The edges of a split cut the numbers into intervals that go left and right in
/// turn, and an edge belongs to the interval below it. A threshold is one edge, and a category two.
struct node {
  std::uint32_t left = 0;  // 0 in a leaf, since the root is no child
  std::uint32_t right = 0;
  std::uint32_t feature = 0;
  bool missing_goes_left = false;
  std::vector<double> edges = {};  // ascending
  double value = 0;                // of a leaf
  double cover = 0;                // the weight of the training rows that came here

  [[nodiscard]] bool is_leaf() const { return left == 0; }
  [[nodiscard]] bool goes_left(double number) const {
    if (std::isnan(number)) return missing_goes_left;
    if (edges.size() == 1) return number <= edges.front();
    return (std::ranges::lower_bound(edges, number) - edges.begin()) % 2 == 0;
  }
  /// Sends the numbers from `category` to below `category + 1` to the right. Categories must ascend.
  void add_category(std::size_t category);
};

struct tree {
  std::vector<node> nodes = {};  // The first is the root.
  std::size_t output = 0;        // the class whose score it adds to

  [[nodiscard]] double value_of(std::span<const double> row) const;
  /// Returns the number of splits on the longest path. Throws std::invalid_argument unless the nodes
  /// form a tree over these features.
  [[nodiscard]] std::size_t checked_depth(std::size_t features) const;
};

/// How raw scores become predictions.
enum class link : std::uint8_t {
  identity,
  sigmoid,
  softmax,
  exp,
  softplus,
  signed_square,
  step,
  sorted,      // Quantiles do not cross.
  increments,  // Each expectile is the one before it, `min_increment`, and the softplus of its score.
};
inline constexpr double min_increment = 1e-6;

/// The categories of a feature. The trees know each by its index, which is its code.
struct category_list {
  std::vector<std::string> names = {};
  bool is_numeric = false;
};

/// What a model file says.
struct model_content {
  std::size_t features = 0;
  std::vector<std::string> feature_names = {};  // empty if the training had none
  std::vector<tree> trees = {};
  std::vector<double> base_scores = {};  // one for each output
  link output_link = link::identity;
  double link_factor = 1;    // Raw scores are multiplied by it before the link.
  bool sums_floats = false;  // Each sum is rounded to 32 bits, as XGBoost does.
  std::map<std::string, std::string> attributes = {};
  std::map<std::size_t, category_list> categories = {};  // by feature
  bool has_unlisted_categories =
      false;  // The trees know codes, and the file not what they stand for.
  bool rejects_unknown_categories = false;     // as XGBoost does; to LightGBM, they are missing
  std::optional<std::size_t> best_trees = {};  // those up to the best iteration, if more follow
};

[[nodiscard]] inline double just_below(double number) { return std::nextafter(number, -HUGE_VAL); }

}  // namespace troupe::trees
