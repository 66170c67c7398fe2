#pragma once

#include <string>
#include <vector>

#include "actors/apps/discovery/pipeline/questions/chance_meter.hpp"
#include "actors/apps/discovery/pipeline/questions/linear_fit.hpp"
#include "actors/apps/discovery/pipeline/questions/readings.hpp"
#include "actors/apps/discovery/pipeline/questions/value_series.hpp"
#include "actors/apps/discovery/pipeline/signals/bit_signal.hpp"

namespace troupe::questions {

/// Bytes that follow some readings.
struct location {
  field_hint field;  // with the name of the readings, and their factor and bias
  bool can_be_hinted = true;
  std::string condition;   // "id = 02" if only the messages of one device follow them
  double clock_shift = 0;  // the seconds to add to the times of the readings
  double error = 0;        // root mean square, in the unit of the readings
  double confidence = 0;   // the probability that these bytes hold the very quantity that was read
  double p_value = 1;      // the chance that unrelated readings find so good a match anywhere
  double log_evidence =
      0;  // the logarithm of the Bayes factor, which orders the locations of several groups
  /// Set for a number at any bit. Then `field` has the bytes that it touches, and both have the name and the scale.
  std::optional<signals::bit_signal> bits = {};
  std::optional<signals::bit_signal> multiplexer = {};  // if `bits` has a page
  value_path path = {};
  reading_match match = {};
  double best_fit_probability = 0;  // that no other bytes of the type follow the readings better
  double score = 0;                 // of its best fit, for a `chance_meter`
  std::optional<std::size_t> chance_matches = {};  // of `chance_meter::trials`, if they were made
  bool is_reversed =
      false;  // the bits of each byte are reversed before it is read; no hint can say that
};

/// Finds the fields, the values of an encoding, and any other numbers in the first 256 bytes, whose values follow the readings.
/// It tries each type, and all messages together. In messages of a fixed size it also tries numbers at any bit.
/// Outside of CAN that takes four readings, and all numbers are then also tried with the lowest bit first.
/// A reading shows what the last message before it said, and its clock may be off by `max_shift`
/// seconds. The best location comes first, and none overlap. Three or more readings only give locations
/// with a `p_value` of at most 5 %. Fewer cannot prove one, and give all that fit. Of more than 64 readings, 64 at even distances are used.
/// `p_value` is only the bound that the fit gives, which is too low for steps and trends; `locate_in_groups` measures it.
[[nodiscard]] std::vector<location> locate(const traffic_group& group,
                                           const parsed_traffic& traffic, const readings& measured,
                                           double max_shift);

/// Offers the meter all that `locate` tries with these arguments.
void search_by_chance(const traffic_group& group, const parsed_traffic& traffic,
                      const readings& measured, double max_shift, chance_meter& meter);

}  // namespace troupe::questions
