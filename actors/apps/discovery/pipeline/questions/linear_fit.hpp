#pragma once

#include <limits>
#include <optional>
#include <span>

#include "actors/apps/discovery/pipeline/questions/readings.hpp"

namespace troupe::questions {

struct linear_fit {
  double factor = 1;
  double bias = 0;
  double error = 0;             // root mean square, in the unit of the readings
  double log_bayes_factor = 0;  // in favour of this relation, against readings that are unrelated
};

/// Whether numbers are the quantity that was read, or another one that depends on the same things.
struct reading_match {
  enum class level : std::uint8_t {
    equal,       // but for the rounding of the readings, and a few that were misread
    close,       // the error is at most a tenth of the deviation of the readings
    correlated,  // it only moves with them
  };

  level kind = level::equal;
  double probability = 1;  // that they are the quantity
};

[[nodiscard]] std::string_view to_string(reading_match::level kind);

/// Explains readings as factor * number + bias.
///
/// A round factor without a bias is much likelier than any other, and it also explains the level of the
/// readings. So a few readings can prove it. Unrelated readings are taken as noise or as a random walk,
/// whichever fits better, since any two slow quantities correlate. Free parameters cost their Occam
/// factor (D. MacKay, "Information Theory, Inference, and Learning Algorithms", chapter 28). Numbers with more
/// digits than the readings fit without an error if rounding or cutting them gives every reading.
class linear_fitter {
 public:
  /// The readings must outlive the fitter.
  explicit linear_fitter(const readings& measured);

  /// Takes one number for each reading. Returns `nullopt` if no relation explains half of their variance.
  /// Relations that cannot reach `min_log_bayes_factor` are passed over.
  [[nodiscard]] std::optional<linear_fit> operator()(
      std::span<const double> numbers,
      double min_log_bayes_factor = -std::numeric_limits<double>::infinity()) const;

  /// Returns the fraction of the variance that numbers must explain to reach this Bayes factor. It is above 1 if none can.
  [[nodiscard]] double min_explained(double log_bayes_factor) const;

  /// Takes the numbers that gave the fit.
  [[nodiscard]] reading_match match_of(const linear_fit& fit,
                                       std::span<const double> numbers) const;

 private:
  [[nodiscard]] double deviation_of(double squares, int free_parameters) const;
  [[nodiscard]] double max_residual_for(double log_bayes_factor) const;
  [[nodiscard]] double max_rounding_residual() const;
  [[nodiscard]] double display_prior(std::span<const double> numbers, double factor,
                                     double bias) const;
  [[nodiscard]] std::optional<linear_fit> fit_as_displayed(std::span<const double> numbers,
                                                           double mean, double squares,
                                                           double products) const;

  const readings& measured_;
  double count_;
  double mean_ = 0;
  double squares_ = 0;  // around the mean
  double log_unrelated_ = 0;
  std::size_t distinct_count_;
};

}  // namespace troupe::questions
