#include "actors/trees/ensemble.hpp"

#include <fmt/core.h>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <compare>
#include <numeric>
#include <stdexcept>

#include "actors/trees/lightgbm_text.hpp"
#include "actors/trees/ubjson.hpp"
#include "actors/trees/xgboost_json.hpp"

namespace troupe::trees {
namespace {

double linked(link function, double score) {
  switch (function) {
    case link::identity:
    case link::sorted:
    case link::increments: break;
    case link::sigmoid: return 1 / (1 + std::exp(-score));
    case link::softmax:
    case link::exp: return std::exp(score);
    case link::softplus: return std::log1p(std::exp(score));
    case link::signed_square: return score * std::abs(score);
    case link::step: return score > 0 ? 1 : 0;
  }
  return score;
}

void add_increments(std::span<double> scores) {
  for (std::size_t index = 1; index < scores.size(); ++index) {
    const double score = scores[index];
    const double softplus = std::max(score, 0.0) + std::log1p(std::exp(-std::abs(score)));
    scores[index] = scores[index - 1] + min_increment + softplus;
  }
}

model_content content_of(std::string_view bytes) {
  if (is_ubjson(bytes)) return read_xgboost_ubjson(bytes);
  const result<std::string> decoded = tables::decode_text(bytes);
  const std::string_view start = trimmed(tables::without_mark(bytes));
  if (!decoded &&
      (start.starts_with("tree") || start.starts_with('{') || tables::check_not_wide(bytes)))
    throw std::invalid_argument(decoded.error().text);
  const std::string_view text = decoded ? trimmed(*decoded) : "";
  if (text.starts_with("tree")) return read_lightgbm_text(text);
  if (text.starts_with('{')) return read_xgboost_json(text);
  throw std::invalid_argument(
      "this is neither LightGBM's text format nor XGBoost's JSON or UBJSON; write it with "
      "save_model(\"model.txt\") of LightGBM or save_model(\"model.json\") of XGBoost");
}

}  // namespace

result<ensemble> ensemble::read(std::string_view text, tree_choice choice) {
  if (text.size() > max_model_bytes) return error{errc::too_large, "a model has at most 128 MiB"};
  try {
    model_content content = content_of(text);
    if (choice == tree_choice::up_to_best_iteration && content.best_trees)
      content.trees.resize(*content.best_trees);
    return ensemble(std::move(content));
  } catch (const std::invalid_argument& defect) {
    return error{errc::bad_input, defect.what()};
  }
}

ensemble::ensemble(model_content content) : content_(std::move(content)) {
  if (content_.features == 0 || content_.features > max_features)
    throw std::invalid_argument("a model has 1 to 1,048,576 features");
  if (!content_.feature_names.empty() && content_.feature_names.size() != content_.features)
    throw std::invalid_argument("the model does not have one name for each feature");
  for (std::size_t index = 0; index < content_.trees.size(); ++index) {
    const tree& each = content_.trees[index];
    try {
      if (each.output >= outputs()) throw std::invalid_argument("its class does not exist");
      depth_ = std::max(depth_, each.checked_depth(content_.features));
    } catch (const std::invalid_argument& defect) {
      throw std::invalid_argument(fmt::format("tree {}: {}", index, defect.what()));
    }
  }
  table_ = leaf_table::of(content_.trees);
}

template <class Sum>
void ensemble::add_trees(std::span<const double> row, std::span<double> out) const {
  const auto for_each_value = [&](const auto& add) {
    if (table_) return table_->for_each_value(row, add);
    for (const tree& each : content_.trees) add(each.output, each.value_of(row));
  };
  if (out.size() > 1) {
    return for_each_value([out](std::size_t output, double value) {
      out[output] = static_cast<Sum>(out[output] + value);
    });
  }
  auto sum = static_cast<Sum>(out[0]);  // A single sum stays in a register.
  for_each_value([&sum](std::size_t, double value) { sum += static_cast<Sum>(value); });
  out[0] = sum;
}

void ensemble::raw_scores(std::span<const double> row, std::span<double> out) const {
  if (row.size() != content_.features || out.size() != outputs())
    throw std::invalid_argument("the row or the scores do not have the size of the model");
  std::ranges::copy(content_.base_scores, out.begin());
  content_.sums_floats ? add_trees<float>(row, out) : add_trees<double>(row, out);
}

void ensemble::predict(std::span<const double> row, std::span<double> out) const {
  raw_scores(row, out);
  const link function = content_.output_link;
  if (function == link::increments) return add_increments(out);
  if (function == link::sorted)
    return std::sort(out.begin(), out.end(),
                     [](double a, double b) { return std::is_lt(std::strong_order(a, b)); });
  const double shift = function == link::softmax ? std::ranges::max(out) : 0;
  for (double& score : out) score = linked(function, (score - shift) * content_.link_factor);
  if (function != link::softmax) return;
  const double sum = std::accumulate(out.begin(), out.end(), 0.0);
  for (double& score : out) score /= sum;
}

std::size_t ensemble::memory_bytes() const {
  std::size_t bytes = table_ ? table_->memory_bytes() : 0;
  for (const tree& each : content_.trees) {
    for (const node& part : each.nodes) bytes += sizeof(node) + std::span(part.edges).size_bytes();
  }
  return bytes;
}

}  // namespace troupe::trees
