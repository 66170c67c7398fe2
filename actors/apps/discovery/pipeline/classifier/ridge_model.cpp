#include "actors/apps/discovery/pipeline/classifier/ridge_model.hpp"

#include <Eigen/Cholesky>
#include <Eigen/Core>
#include <algorithm>
#include <cmath>
#include <map>
#include <utility>

namespace troupe::classifier {
namespace {

constexpr float lambda = 0.5F;  // regularisation (docs/design/classifier.md, "Recipe")

using matrix = Eigen::MatrixXf;
using vector = Eigen::VectorXf;

// The value of a single feature, by flow (row) and feature group (column): 1 / sqrt(n), where n is
// the number of the flow's features in the group.
matrix unit_values(std::span<const flow_features> features) {
  matrix units(static_cast<Eigen::Index>(features.size()), Eigen::Index{feature_group_count});
  for (std::size_t flow = 0; flow < features.size(); ++flow) {
    for (std::size_t group = 0; group < feature_group_count; ++group) {
      const auto count = static_cast<float>(features[flow][group].size());
      units(static_cast<Eigen::Index>(flow), static_cast<Eigen::Index>(group)) =
          count > 0 ? 1.0F / std::sqrt(count) : 0.0F;
    }
  }
  return units;
}

// The lower triangle of the kernel matrix: the cosine similarities of all pairs of flows, summed
// over the feature groups.
matrix kernel_of(std::span<const learnt_pattern> patterns, const matrix& units) {
  matrix kernel = matrix::Zero(units.rows(), units.rows());
  for (const learnt_pattern& pattern : patterns) {
    const auto group = static_cast<Eigen::Index>(pattern.group);
    for (std::size_t i = 0; i < pattern.flows.size(); ++i) {
      const Eigen::Index column = pattern.flows[i];
      const float value = static_cast<float>(pattern.feature_count) * units(column, group);
      for (std::size_t j = i; j < pattern.flows.size(); ++j) {
        kernel(pattern.flows[j], column) += value * units(pattern.flows[j], group);
      }
    }
  }
  return kernel;
}

// The square roots of the flows' weights. A flow has less weight the more flows of its label are in
// its capture, and the more weight its label has in total.
vector root_weights(std::span<const flow_origin> flows) {
  std::map<std::pair<std::uint8_t, std::uint32_t>, double> flows_by_label_and_capture;
  for (const flow_origin& flow : flows) {
    ++flows_by_label_and_capture[{flow.label, flow.capture}];
  }
  std::vector<double> weights;
  std::map<std::uint8_t, double> weight_by_label;
  for (const flow_origin& flow : flows) {
    weights.push_back(1 / std::sqrt(flows_by_label_and_capture[{flow.label, flow.capture}]));
    weight_by_label[flow.label] += weights.back();
  }
  double sum = 0;
  for (std::size_t i = 0; i < weights.size(); ++i) {
    weights[i] /= std::sqrt(weight_by_label[flows[i].label]);
    sum += weights[i];
  }
  vector roots(static_cast<Eigen::Index>(weights.size()));
  for (std::size_t i = 0; i < weights.size(); ++i) {
    roots[static_cast<Eigen::Index>(i)] =
        static_cast<float>(std::sqrt(weights[i] * static_cast<double>(weights.size()) / sum));
  }
  return roots;
}

// The dual coefficients of weighted kernel ridge regression, one column per flow. They are a = S b,
// where b solves (S K S + lambda I) b = S y. K is the kernel matrix, y has the targets, and S is
// the diagonal matrix of the weights' square roots.
matrix solve_dual(matrix kernel, std::span<const flow_origin> flows, std::size_t label_count) {
  const vector roots = root_weights(flows);
  matrix targets = matrix::Zero(kernel.rows(), static_cast<Eigen::Index>(label_count));
  for (std::size_t flow = 0; flow < flows.size(); ++flow) {
    targets(static_cast<Eigen::Index>(flow), flows[flow].label) = 1.0F;
  }
  kernel = roots.asDiagonal() * kernel * roots.asDiagonal();
  kernel.diagonal().array() += lambda;
  const Eigen::LLT<Eigen::Ref<matrix>, Eigen::Lower> factor(kernel);
  const matrix dual = factor.solve(roots.asDiagonal() * targets);
  return (roots.asDiagonal() * dual).transpose();
}

}  // namespace

ridge_model::ridge_model(std::size_t label_count, std::vector<float> scales,
                         std::vector<std::int8_t> weights)
    : label_count_(label_count), scales_(std::move(scales)), weights_(std::move(weights)) {}

ridge_model learn_ridge(std::span<const learnt_pattern> patterns,
                        std::span<const flow_features> features, std::span<const flow_origin> flows,
                        std::size_t label_count) {
  const matrix units = unit_values(features);
  const matrix dual = solve_dual(kernel_of(patterns, units), flows, label_count);
  std::vector<float> scales;
  std::vector<std::int8_t> weights;
  scales.reserve(patterns.size());
  weights.reserve(patterns.size() * label_count);
  vector row(static_cast<Eigen::Index>(label_count));
  for (const learnt_pattern& pattern : patterns) {
    row.setZero();
    for (const std::uint32_t flow : pattern.flows) {
      row += units(flow, static_cast<Eigen::Index>(pattern.group)) * dual.col(flow);
    }
    const float scale = std::max(row.cwiseAbs().maxCoeff() / 127.0F, 1e-30F);
    scales.push_back(scale);
    for (const float weight : row) {
      weights.push_back(static_cast<std::int8_t>(std::lround(weight / scale)));
    }
  }
  return {label_count, std::move(scales), std::move(weights)};
}

}  // namespace troupe::classifier
