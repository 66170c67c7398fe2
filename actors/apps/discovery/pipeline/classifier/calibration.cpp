#include "actors/apps/discovery/pipeline/classifier/calibration.hpp"

#include <Eigen/Cholesky>
#include <Eigen/Core>
#include <algorithm>
#include <cmath>
#include <numeric>
#include <vector>

namespace troupe::classifier {
namespace {

constexpr double ridge_penalty = 3;  // for standardised inputs; keeps rare ones from dominating
constexpr int newton_steps = 25;

double logistic(double x) { return 1 / (1 + std::exp(-x)); }

struct regression {
  Eigen::MatrixXd inputs;  // one row per example; the last column is 1
  Eigen::VectorXd targets;
  Eigen::VectorXd weights;
};

// Fits a logistic regression: penalised maximum likelihood by Newton's method (Hastie, Tibshirani,
// Friedman, "The Elements of Statistical Learning", section 4.4.1).
Eigen::VectorXd fit(const regression& data) {
  const Eigen::Index size = data.inputs.cols();
  Eigen::VectorXd solution = Eigen::VectorXd::Zero(size);
  Eigen::VectorXd penalties = Eigen::VectorXd::Constant(size, ridge_penalty);
  penalties[size - 1] = 1e-6;
  for (int step = 0; step < newton_steps; ++step) {
    const Eigen::VectorXd probability =
        (data.inputs * solution).unaryExpr([](double x) { return logistic(x); });
    const Eigen::VectorXd curvature =
        (data.weights.array() * probability.array() * (1 - probability.array())).max(1e-9).matrix();
    const Eigen::VectorXd gradient =
        data.inputs.transpose() *
            (data.weights.array() * (data.targets - probability).array()).matrix() -
        penalties.asDiagonal() * solution;
    Eigen::MatrixXd hessian = data.inputs.transpose() * curvature.asDiagonal() * data.inputs;
    hessian.diagonal() += penalties;
    const Eigen::VectorXd delta = hessian.ldlt().solve(gradient);
    solution += delta;
    if (delta.cwiseAbs().maxCoeff() < 1e-9) break;
  }
  return solution;
}

}  // namespace

double calibration::confidence(std::span<const double> inputs) const {
  return logistic(std::inner_product(weights.begin(), weights.end(), inputs.begin(), bias));
}

calibration learn_calibration(std::span<const calibration_example> examples) {
  const auto rows = std::ssize(examples);
  const auto columns = std::ssize(examples.front().inputs);
  regression data{Eigen::MatrixXd::Ones(rows, columns + 1), Eigen::VectorXd(rows),
                  Eigen::VectorXd(rows)};
  for (Eigen::Index row = 0; const auto& example : examples) {
    for (Eigen::Index column = 0; const double input : example.inputs)
      data.inputs(row, column++) = input;
    data.targets[row] = example.right ? 1 : 0;
    data.weights[row++] = example.weight;
  }
  Eigen::VectorXd means(columns);
  Eigen::VectorXd deviations(columns);
  for (Eigen::Index column = 0; column < columns; ++column) {
    auto values = data.inputs.col(column).array();
    means[column] = values.mean();
    values -= means[column];
    deviations[column] = std::max(std::sqrt(values.square().mean()), 1e-3);
    values /= deviations[column];
  }
  const Eigen::VectorXd solution = fit(data);
  const Eigen::VectorXd weights = solution.head(columns).cwiseQuotient(deviations);
  return {{weights.begin(), weights.end()}, solution[columns] - weights.dot(means)};
}

}  // namespace troupe::classifier
