#include "actors/detection/models/flow_forest.hpp"

#include <troupe/rng.hpp>

#include <bit>

#include "actors/anomalies/isolation_tree.hpp"
#include "actors/detection/models/explained_row.hpp"

namespace troupe::detection {
namespace {

// Captures and logs of flows both have these.
constexpr std::array forest_features{
    feature::duration,     feature::sent_packets,        feature::received_packets,
    feature::sent_bytes,   feature::received_bytes,      feature::byte_ratio,
    feature::source_flows, feature::source_failed_ratio, feature::source_new_peers,
    feature::source_ports, feature::target_flows,        feature::target_sources};

class flow_forest {
 public:
  flow_forest(std::uint64_t seed, bool explains) : random_(seed), explains_(explains) {}

  findings operator()(const batch_ptr& batch) {
    findings found;
    for (std::size_t index = 0; index < batch->size(); ++index) {
      const std::optional<point> next = point_of((*batch)[index]);
      if (!next || trees_.empty()) {
        ++found.abstentions;
      } else if (const float value = score(*next); value > threshold_) {
        found.suspicions.push_back(describe(index, *next, value));
        if (explains_) found.suspicions.back().explain = explainer_for((*batch)[index]);
      }
      if (next) remember(*next);
    }
    return found;
  }

 private:
  using point = std::array<float, forest_features.size()>;  // logarithms; -1 is missing

  static constexpr std::size_t tree_count = 32;
  static constexpr std::size_t tree_rows = 256;
  static constexpr std::size_t refit_flows = 32'768;
  static constexpr std::size_t remembered_flows = 1'000'000;  // Older ones fade from the sample.
  static constexpr float min_threshold = 0.6F;  // Without outliers, all scores are near 0.5.

  static std::optional<point> point_of(const measured_flow& flow) {
    point out;
    std::ranges::transform(forest_features, out.begin(), [&](feature id) {
      return flow.features[id] >= 0 ? std::log(1 + std::min(flow.features[id], 1e30F)) : -1;
    });
    const bool lacks_inputs = 2 * std::ranges::count(out, -1.0F) > std::ssize(out);
    if (lacks_inputs || flow.record.kind == record_kind::dns_message) return std::nullopt;
    return out;
  }

  [[nodiscard]] float score(const point& flow) const {
    double sum = 0;
    for (const auto& each : trees_) sum += each.path_length(flow);
    return static_cast<float>(
        std::exp2(-sum / tree_count / anomalies::mean_path_length(tree_rows)));
  }

  [[nodiscard]] evidence describe(std::size_t index, const point& flow, float value) const {
    const auto distance = [&](std::size_t axis) {
      return std::min(flow[axis], median_[axis]) < 0 ? 0 : std::abs(flow[axis] - median_[axis]);
    };
    std::size_t farthest = 0;
    for (std::size_t axis = 1; axis < flow.size(); ++axis) {
      if (distance(axis) > distance(farthest)) farthest = axis;
    }
    evidence out{.flow = index,
                 .engine = engine_kind::models,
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
  [[nodiscard]] std::vector<double> shapley_values(const point& flow) const {
    constexpr std::size_t axes = forest_features.size();
    std::array<double, axes> weights{1.0 / axes};  // by the number of other features
    for (std::size_t others = 1; others < axes; ++others)
      weights[others] =
          weights[others - 1] * static_cast<double>(others) / static_cast<double>(axes - others);
    std::vector<double> scores(std::size_t{1} << axes);
    std::vector<double> parts(axes);
    for (std::size_t subset = 0; subset < scores.size(); ++subset) {
      point mixed = median_;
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

  // An alert may be written after the next fit.
  [[nodiscard]] std::function<model_explanation()> explainer_for(const measured_flow& flow) {
    if (!snapshot_) snapshot_ = std::make_shared<const flow_forest>(*this);
    return [forest = snapshot_, row = flow.features, position = *point_of(flow)] {
      return explained_row("log2 of isolation", forest_features, row,
                           forest->shapley_values(position));
    };
  }

  void remember(const point& flow) {
    const std::size_t slot = random_.below(std::min(++seen_, remembered_flows));
    if (sample_.size() < forest_sample_flows) {
      sample_.push_back(flow);
    } else if (slot < sample_.size()) {
      sample_[slot] = flow;
    }
    if (seen_ < next_fit_) return;
    next_fit_ += std::min(seen_, refit_flows);
    fit();
  }

  template <class ValueOf>
  [[nodiscard]] float quantile(double fraction, const ValueOf& value_of) const {
    std::vector<float> values(sample_.size());
    std::ranges::transform(sample_, values.begin(), value_of);
    const auto position = values.begin() + std::lround(fraction * forest_sample_flows);
    std::ranges::nth_element(values, position);
    return *position;
  }

  void fit() {
    snapshot_.reset();
    trees_.assign(tree_count, {});
    for (auto& each : trees_) {
      std::array<std::uint32_t, tree_rows> rows{};
      for (std::uint32_t& row : rows)
        row = static_cast<std::uint32_t>(random_.below(sample_.size()));
      each.grow(rows, forest_features.size(), random_(),
                [&](std::uint32_t row, std::size_t axis) { return sample_[row][axis]; });
    }
    threshold_ =
        std::max(min_threshold, quantile(0.999, [&](const point& flow) { return score(flow); }));
    for (std::size_t axis = 0; axis < median_.size(); ++axis)
      median_[axis] = quantile(0.5, [axis](const point& flow) { return flow[axis]; });
  }

  rng random_;
  bool explains_;
  std::shared_ptr<const flow_forest> snapshot_;
  std::vector<point> sample_;
  std::vector<anomalies::isolation_tree<8>> trees_;
  point median_{};
  float threshold_ = 1;
  std::size_t seen_ = 0;
  std::size_t next_fit_ = forest_sample_flows;
};

}  // namespace

engine forest_engine(std::uint64_t seed, bool explains) {
  return {"forest", flow_forest(seed, explains)};
}

}  // namespace troupe::detection
