#include "actors/sla/error_rate_estimator.hpp"

#include <algorithm>
#include <cmath>

namespace troupe::sla {

namespace {

// In slices of 10 s: 1, 5 and 30 minutes, 3 and 24 hours.
constexpr std::array<double, error_rate_estimator::model_count> model_memory{6, 30, 180, 1080,
                                                                             8640};
constexpr double prior_shape = 0.5;  // Jeffreys' for a Poisson rate
// The prior of a model weighs as much as `prior_shape / baseline` good events. After a day without
// errors that would be the whole day, and no model would follow an outage. So the baseline is at
// least this fraction of the expected rate, which is the lowest usual rate in bench/forecast.
constexpr double min_baseline = 0.02;
constexpr double score_memory = 60;  // slices that influence the weights of the models: 10 minutes
constexpr double dispersion_memory = 360;  // in slices: an hour
// Minimum weight relative to the best model, so that no model is ever excluded. Tuned together with
// the constants in budget_forecast.cpp.
constexpr double min_weight = 0.1;
constexpr double score_tempering = 0.2;  // below 1: the slices of one burst are not independent

// std::lgamma writes to a global variable, and several monitors run at the same time.
double log_gamma(double x) {
  int sign = 0;
  return ::lgamma_r(x, &sign);
}

// Returns the logarithm of the negative binomial probability of `bad`, for an error rate that is
// Gamma distributed with `shape` and `exposure`.
double log_predictive(double bad, double events, double shape, double exposure) {
  const double p = exposure / (exposure + events);
  return log_gamma(shape + bad) - log_gamma(shape) - log_gamma(bad + 1) + shape * std::log(p) +
         bad * std::log1p(-p);
}

}  // namespace

error_rate_estimator::error_rate_estimator(double expected) : expected_(expected) {
  for (auto& model : models_) model = {prior_shape, prior_shape / expected_};
}

void error_rate_estimator::add(slice_counts counts) noexcept {
  const auto bad = static_cast<double>(counts.bad) / dispersion_;
  const auto events = static_cast<double>(counts.all()) / dispersion_;
  // Models with a shorter memory fall back to the mean of the longest one while they have no data.
  const auto& slowest_model = models_.back();
  const double baseline =
      std::max(slowest_model.shape / slowest_model.exposure, min_baseline * expected_);
  if (events > 0) {
    // The residual is relative to the model with the middle memory, because models with a short
    // memory adapt to bursts and would hide them.
    const auto& reference_model = models_[2];
    const double mean = reference_model.shape / reference_model.exposure * events;
    const double variance = mean + mean * mean / reference_model.shape;
    const double residual = (bad - mean) * (bad - mean) / std::max(variance, 1e-9) * dispersion_;
    dispersion_ += (std::min(residual, 100.0) - dispersion_) / dispersion_memory;
    dispersion_ = std::max(dispersion_, 1.0);
    double best_score = -1e300;
    for (auto& model : models_) {
      model.score = model.score * (1 - 1 / score_memory) +
                    log_predictive(bad, events, model.shape, model.exposure);
      best_score = std::max(best_score, model.score);
    }
    for (auto& model : models_) model.score -= best_score;
  }
  for (std::size_t i = 0; i < model_count; ++i) {
    auto& model = models_[i];
    const double retention = 1 - 1 / model_memory[i];
    const double prior_mean = i + 1 == model_count ? expected_ : baseline;
    model.shape = retention * model.shape + (1 - retention) * prior_shape + bad;
    model.exposure =
        retention * model.exposure + (1 - retention) * prior_shape / prior_mean + events;
  }
}

std::array<error_rate_estimator::estimate, error_rate_estimator::model_count>
error_rate_estimator::estimates() const noexcept {
  std::array<estimate, model_count> out;
  double sum = 0;
  for (std::size_t i = 0; i < model_count; ++i) {
    const auto& model = models_[i];
    const double weight = std::max(std::exp(score_tempering * model.score), min_weight);
    out[i] = {.weight = weight,
              .memory_slices = model_memory[i],
              .shape = model.shape,
              .mean = model.shape / model.exposure};
    sum += weight;
  }
  for (auto& one : out) one.weight /= sum;
  return out;
}

}  // namespace troupe::sla
