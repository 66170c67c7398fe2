#include "actors/apps/detection/models/flow_forest.hpp"

#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <bit>
#include <stdexcept>

namespace troupe::detection {
namespace {

// Whoever changes `forest_features` or `transfer` raises the version.
constexpr std::string_view forest_tag = "TFOR";
constexpr std::uint32_t forest_version = 1;
constexpr std::size_t max_forest_bytes = 1U << 20U;
constexpr float min_forest_threshold = 0.6F;  // Without outliers, all scores are near 0.5.

error unusable_forest(std::string_view reason) {
  return {errc::bad_input, concat({reason, "; make one with `troupe train forest`"})};
}

template <class ValueOf>
float sample_quantile(const flow_sample& sample, double fraction, const ValueOf& value_of) {
  std::vector<float> values(sample.points.size());
  std::ranges::transform(sample.points, values.begin(), value_of);
  const auto position = values.begin() + std::lround(fraction * forest_sample_flows);
  std::ranges::nth_element(values, position);
  return *position;
}

// The logarithm of the largest float is 88.7.
bool is_possible(const forest_point& flow) {
  return std::ranges::all_of(flow, [](float value) { return value >= -1 && value <= 88; });
}

}  // namespace

forest_ptr flow_forest::fit(flow_sample sample, rng& random) {
  if (!sample.is_full()) throw std::invalid_argument("a forest needs a full sample");
  const auto out = std::make_shared<flow_forest>();
  for (auto& each : out->trees_) {
    std::array<std::uint32_t, tree_rows> rows{};
    for (std::uint32_t& row : rows)
      row = static_cast<std::uint32_t>(random.below(forest_sample_flows));
    each.grow(rows, forest_features.size(), random(),
              [&](std::uint32_t row, std::size_t axis) { return sample.points[row][axis]; });
  }
  const auto score_of = [&](const forest_point& flow) { return out->score(flow); };
  out->threshold_ = std::max(min_forest_threshold, sample_quantile(sample, 0.999, score_of));
  for (std::size_t axis = 0; axis < forest_features.size(); ++axis)
    out->median_[axis] =
        sample_quantile(sample, 0.5, [axis](const forest_point& flow) { return flow[axis]; });
  out->sample_ = std::move(sample);
  return out;
}

void flow_forest::transfer(anomalies::state_archive& archive) {
  archive(sample_.flows, threshold_, median_, trees_);
  sample_.points.resize(forest_sample_flows);
  for (forest_point& flow : sample_.points) archive(flow);
  archive.require(sample_.flows >= forest_sample_flows && sample_.flows < INT64_MAX / 2);
  archive.require(threshold_ >= min_forest_threshold && threshold_ <= 1);
  archive.require(is_possible(median_) && std::ranges::all_of(sample_.points, is_possible));
  for (const auto& each : trees_) archive.require(each.max_feature() < forest_features.size());
}

std::string flow_forest::bytes() const {
  auto archive = anomalies::state_archive::for_writing(forest_tag);
  std::uint32_t version = forest_version;
  archive(version);
  std::make_unique<flow_forest>(*this)->transfer(archive);
  return std::move(archive).bytes();
}

result<forest_ptr> flow_forest::read(std::string_view bytes) {
  if (!bytes.starts_with(forest_tag)) return unusable_forest("this is no forest of Troupe");
  auto archive = anomalies::state_archive::for_reading(forest_tag, bytes);
  if (!archive) return unusable_forest("the forest is cut or damaged");
  std::uint32_t version = 0;
  (*archive)(version);
  if (version != forest_version)
    return unusable_forest(concat({"the forest has the format ", std::to_string(version),
                                   ", but this program reads ", std::to_string(forest_version)}));
  const auto out = std::make_shared<flow_forest>();
  out->transfer(*archive);
  if (archive->finish())
    return unusable_forest("the forest has an impossible size, feature or value");
  return forest_ptr(out);
}

result<forest_ptr> flow_forest::load(const std::string& path) {
  const result<std::string> content = tables::read_file(path, max_forest_bytes, "a forest");
  if (!content) return content.error();
  result<forest_ptr> forest = read(*content);
  if (!forest) forest.error().text = concat({path, ": ", forest.error().text});
  return forest;
}

float flow_forest::score(const forest_point& flow) const {
  double sum = 0;
  for (const auto& each : trees_) sum += each.path_length(flow);
  return static_cast<float>(std::exp2(-sum / tree_count / anomalies::mean_path_length(tree_rows)));
}

std::optional<evidence> flow_forest::suspect(const forest_point& flow) const {
  // An ordinary flow's paths are long enough well before the last tree. The margin covers rounding.
  double rest =
      -std::log2(threshold_) * 1.001 * tree_count * anomalies::mean_path_length(tree_rows);
  for (const auto& each : trees_) {
    rest -= each.path_length(flow);
    if (rest < 0) return std::nullopt;
  }
  const float value = score(flow);
  if (value <= threshold_) return std::nullopt;
  const auto distance = [&](std::size_t axis) {
    return std::min(flow[axis], median_[axis]) < 0 ? 0 : std::abs(flow[axis] - median_[axis]);
  };
  std::size_t farthest = 0;
  for (std::size_t axis = 1; axis < flow.size(); ++axis) {
    if (distance(axis) > distance(farthest)) farthest = axis;
  }
  evidence out{.engine = engine_kind::models,
               .kind = threat::anomaly,
               .level = severity::low,
               .detector = "forest",
               .summary = "the flow is unlike the earlier ones of this network",
               .measurements = {{"isolation", value, threshold_}}};
  if (distance(farthest) == 0) return out;
  out.measurements.push_back({.name = std::string(name_of(forest_features[farthest])),
                              .value = std::expm1(flow[farthest]),
                              .usual = std::expm1(median_[farthest])});
  return out;
}

// The trees keep no counts of rows, so an absent feature has its median. These are the values of
// interventional TreeSHAP; twelve features are few enough to try all subsets.
std::vector<double> flow_forest::shapley_values(const forest_point& flow) const {
  constexpr std::size_t axes = forest_features.size();
  std::array<double, axes> weights{1.0 / axes};  // by the number of other features
  for (std::size_t others = 1; others < axes; ++others)
    weights[others] =
        weights[others - 1] * static_cast<double>(others) / static_cast<double>(axes - others);
  std::vector<double> scores(std::size_t{1} << axes);
  std::vector<double> parts(axes);
  for (std::size_t subset = 0; subset < scores.size(); ++subset) {
    forest_point mixed = median_;
    for (std::size_t axis = 0; axis < axes; ++axis)
      if (((subset >> axis) & 1U) != 0) mixed[axis] = flow[axis];
    scores[subset] = std::log2(double{score(mixed)});
    for (std::size_t axis = 0; axis < axes; ++axis) {
      const std::size_t others = subset & ~(std::size_t{1} << axis);
      parts[axis] += weights[static_cast<std::size_t>(std::popcount(others))] *
                     (scores[subset] - scores[others]);
    }
  }
  parts.push_back(scores.front());
  return parts;
}

}  // namespace troupe::detection
