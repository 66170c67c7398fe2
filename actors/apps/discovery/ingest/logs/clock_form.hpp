#pragma once

#include "actors/apps/discovery/ingest/logs/log_parser.hpp"

namespace troupe::logs {

/// Rewrites clocks such as 14.05.00.250 or 14:5:0.80 in the usual way. A single line cannot tell them from
/// addresses, bytes or fractions, so it does that only if they rise in the sample. It also sets the stamp
/// apart in 14:05:00,17,85,1,3 if the number behind it does not always have three digits.
class clock_form {
 public:
  explicit clock_form(sample_lines sample);

  [[nodiscard]] std::string rewritten(std::string_view line) const;
  /// Whether the milliseconds behind a comma could be a byte in all lines of the sample.
  [[nodiscard]] bool may_lose_byte() const { return may_lose_byte_; }

 private:
  void learn_clock(sample_lines sample);
  void learn_comma(sample_lines sample);

  std::optional<std::size_t> pattern_;
  std::size_t fraction_digits_ = 0;  // not 0 if the fraction is a count without zeros in front
  bool is_unusual_ = false;
  bool has_byte_behind_comma_ = false;
  bool may_lose_byte_ = false;
};

}  // namespace troupe::logs
