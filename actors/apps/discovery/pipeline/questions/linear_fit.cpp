#include "actors/apps/discovery/pipeline/questions/linear_fit.hpp"

#include <troupe/support/number_text.hpp>

#include <algorithm>
#include <array>
#include <cmath>
#include <numeric>
#include <set>

namespace troupe::questions {

namespace {

/// A free level or factor may be anywhere in six orders of magnitude, which is this range in nats.
constexpr double log_range = 13.8;
constexpr double root_of_two_pi = 2.5;

/// Factors that devices use, and the prior probability of each. Powers of ten have most.
constexpr auto usual_factors = std::to_array<std::pair<double, double>>({{1, 0.25},
                                                                         {0.1, 0.25},
                                                                         {0.01, 0.15},
                                                                         {1e-3, 0.08},
                                                                         {10, 0.02},
                                                                         {100, 0.01},
                                                                         {1e-4, 0.01},
                                                                         {1e-5, 0.01},
                                                                         {1e-6, 0.02},
                                                                         {1e-7, 0.01},
                                                                         {0.5, 0.04},
                                                                         {0.25, 0.01},
                                                                         {0.2, 0.005},
                                                                         {0.125, 0.005},
                                                                         {0.0625, 0.01},
                                                                         {0.05, 0.005},
                                                                         {0.02, 0.005},
                                                                         {1.0 / 256, 0.005},
                                                                         {2, 0.005}});
constexpr auto usual_biases = std::to_array<std::pair<double, double>>(
    {{0, 0.8}, {-40, 0.05}, {-50, 0.01}, {-100, 0.01}, {-128, 0.01}, {-273.15, 0.01}});
constexpr double prior_of_free = 0.1;

/// Returns the chance that a free parameter falls within its standard error of the best value.
double occam_factor(double value, double standard_error) {
  return root_of_two_pi * standard_error / (log_range * (std::abs(value) + standard_error));
}

void keep_better(std::optional<linear_fit>& best, const linear_fit& other) {
  if (!best || other.log_bayes_factor > best->log_bayes_factor) best = other;
}

}  // namespace

std::string_view to_string(reading_match::level kind) {
  constexpr auto names = std::to_array<std::string_view>({"equal", "close", "correlated"});
  return names.at(static_cast<std::size_t>(kind));
}

linear_fitter::linear_fitter(const readings& measured)
    : measured_(measured),
      count_(static_cast<double>(measured.values.size())),
      distinct_count_(std::set(measured.values.begin(), measured.values.end()).size()) {
  mean_ = std::accumulate(measured.values.begin(), measured.values.end(), 0.0) / count_;
  double step_squares = 0;
  for (auto before = measured.values.front(); const auto value : measured.values) {
    squares_ += (value - mean_) * (value - mean_);
    step_squares += (value - before) * (value - before);
    before = value;
  }
  const auto deviation = deviation_of(std::min(squares_, step_squares), 1);
  log_unrelated_ =
      -count_ * std::log(deviation) + std::log(occam_factor(mean_, deviation / std::sqrt(count_)));
}

/// Nothing fits better than the last digit of the readings allows.
double linear_fitter::deviation_of(double squares, int free_parameters) const {
  return std::sqrt(std::max(squares, 0.0) / std::max(1.0, count_ - free_parameters) +
                   measured_.resolution * measured_.resolution / 16);
}

/// It is negative if not even a perfect fit has this Bayes factor.
double linear_fitter::max_residual_for(double log_bayes_factor) const {
  static const double log_max_prior = std::log(usual_factors[0].second * usual_biases[0].second);
  const double unit = measured_.resolution * measured_.resolution;
  const double rounding = 0.26 * count_ * unit;
  const double variance =
      std::exp(2 * (log_max_prior - log_unrelated_ - log_bayes_factor) / count_);
  const double allowed = count_ * (variance - unit / 16);
  if (allowed < 0) return allowed;
  return std::min(count_ < 3 ? rounding : std::max(rounding, squares_ / 2),
                  std::max(allowed, max_rounding_residual()));
}

/// Rounding errs by at most half a digit around its mean. With few or equal readings, too many numbers do no worse.
double linear_fitter::max_rounding_residual() const {
  if (count_ < 4) return 0;
  return std::min(0.26 * count_ * measured_.resolution * measured_.resolution, squares_ / 2);
}

/// Returns the prior probability of the way in which a display turns the scaled numbers into the readings, or 0.
double linear_fitter::display_prior(std::span<const double> numbers, double factor,
                                    double bias) const {
  constexpr double tolerance = 1e-6;
  bool is_rounded = true;
  bool is_cut = true;
  for (std::size_t i = 0; i < numbers.size() && (is_rounded || is_cut); ++i) {
    const double value = factor * numbers[i] + bias;
    const double lost = (value < 0 ? -1 : 1) * (value - measured_.values[i]) / measured_.resolution;
    is_rounded = is_rounded && std::abs(lost) < 0.5 + tolerance;
    is_cut = is_cut && lost > -tolerance && lost < 1 - tolerance;
  }
  if (is_rounded) return 0.5;
  return is_cut ? 0.25 : 0;
}

/// Takes the mean of the numbers, and around it their squares and their products with the readings.
std::optional<linear_fit> linear_fitter::fit_as_displayed(std::span<const double> numbers,
                                                          double mean, double squares,
                                                          double products) const {
  std::optional<linear_fit> best;
  const double max_residual = max_rounding_residual();
  for (const auto& [factor, factor_prior] : usual_factors) {
    const double residual = squares_ - 2 * factor * products + factor * factor * squares;
    if (residual >= max_residual || max_residual <= 0) continue;
    for (const auto& [bias, bias_prior] : usual_biases) {
      const double prior = factor_prior * bias_prior * display_prior(numbers, factor, bias);
      if (prior == 0) continue;
      const double miss = mean_ - factor * mean - bias;
      keep_better(best, {.factor = factor,
                         .bias = bias,
                         .error = std::sqrt(std::max(residual, 0.0) / count_ + miss * miss),
                         .log_bayes_factor = std::log(prior) - log_unrelated_ -
                                             count_ * std::log(deviation_of(0, 0))});
    }
  }
  return best;
}

double linear_fitter::min_explained(double log_bayes_factor) const {
  const double residual = max_residual_for(log_bayes_factor);
  if (residual < 0) return std::numeric_limits<double>::infinity();
  return residual < squares_ ? 1 - residual / squares_ : 0;
}

std::optional<linear_fit> linear_fitter::operator()(std::span<const double> numbers,
                                                    double min_log_bayes_factor) const {
  const auto mean = std::accumulate(numbers.begin(), numbers.end(), 0.0) / count_;
  double squares = 0;
  double products = 0;
  for (std::size_t i = 0; i < numbers.size(); ++i) {
    squares += (numbers[i] - mean) * (numbers[i] - mean);
    products += (numbers[i] - mean) * (measured_.values[i] - mean_);
  }
  const double max_residual = max_residual_for(min_log_bayes_factor);
  if (!std::isfinite(squares) ||
      squares_ - (squares > 0 ? products * products / squares : 0) > max_residual)
    return std::nullopt;
  std::optional<linear_fit> best = fit_as_displayed(numbers, mean, squares, products);
  // `leverage` is the sum of squares that determines a free factor, and 0 for a usual one.
  const auto consider = [&](double factor, std::optional<double> usual_bias, double prior,
                            double leverage) {
    const auto bias = usual_bias.value_or(mean_ - factor * mean);
    const auto miss = mean_ - factor * mean - bias;
    const auto residual =
        squares_ - 2 * factor * products + factor * factor * squares + count_ * miss * miss;
    if (residual > max_residual || factor == 0) return;
    const auto deviation = deviation_of(residual, (usual_bias ? 0 : 1) + (leverage > 0 ? 1 : 0));
    if (!usual_bias) prior *= occam_factor(mean_, deviation / std::sqrt(count_));
    if (leverage > 0) prior *= occam_factor(factor, deviation / std::sqrt(leverage));
    const auto evidence = std::log(prior) - count_ * std::log(deviation) - log_unrelated_;
    keep_better(best, {.factor = factor,
                       .bias = bias,
                       .error = std::sqrt(std::max(residual, 0.0) / count_),
                       .log_bayes_factor = evidence});
  };
  const bool can_be_free = count_ >= 4 && squares > 0;
  for (const auto& [factor, factor_prior] : usual_factors) {
    if (squares_ - 2 * factor * products + factor * factor * squares > max_residual) continue;
    for (const auto& [bias, bias_prior] : usual_biases)
      consider(factor, bias, factor_prior * bias_prior, 0);
    if (can_be_free) consider(factor, std::nullopt, factor_prior * prior_of_free, 0);
  }
  if (!can_be_free) return best;
  const auto around_zero = squares + count_ * mean * mean;
  consider((products + count_ * mean * mean_) / around_zero, 0, prior_of_free, around_zero);
  consider(products / squares, std::nullopt, prior_of_free * prior_of_free, squares);
  return best;
}

reading_match linear_fitter::match_of(const linear_fit& fit,
                                      std::span<const double> numbers) const {
  using enum reading_match::level;
  std::size_t misses = 0;
  for (std::size_t i = 0; i < numbers.size(); ++i)
    if (std::abs(fit.factor * numbers[i] + fit.bias - measured_.values[i]) >
        0.51 * measured_.resolution)
      ++misses;
  // A display that cuts off digits errs by this much. An error of this size is no sign of another quantity.
  const double rounding = measured_.resolution * measured_.resolution / 3;
  const double excess = fit.error * fit.error - rounding;
  if (misses * 5 <= distinct_count_ || excess <= 0 || squares_ <= 0) return {};
  if (count_ >= 4 && display_prior(numbers, fit.factor, fit.bias) > 0) return {};
  // Reading a moment too early or late costs some percent of the deviation. At 12 % the odds are taken as even.
  const double ratio = std::sqrt(excess * count_ / squares_);
  return {ratio <= 0.1 ? close : correlated, 1 / (1 + std::pow(ratio / 0.12, 4))};
}

}  // namespace troupe::questions
