#pragma once

#include "actors/apps/discovery/ingest/logs/log_parser.hpp"

namespace troupe::logs {

/// Rewrites clocks such as 14.05.00.250 or 14:5:0.80 in the usual way. A single line cannot tell them from
/// addresses, bytes or fractions, so it does that only if they rise in the sample. It also sets the stamp
/// apart from the bytes in 14:05:00,17,85,1,3 and 14:05:00-05:00:aa 55, and makes a clock of 20250518T140500
/// if that is the better of two times.
class clock_form {
 public:
  explicit clock_form(sample_lines sample);

  [[nodiscard]] std::string rewritten(std::string_view line) const;
  /// Whether the milliseconds behind a comma could be a byte in all lines of the sample.
  [[nodiscard]] bool may_lose_byte() const { return may_lose_byte_; }

 private:
  void learn_clock(sample_lines sample);
  void learn_comma(sample_lines sample);
  void learn_zone(sample_lines sample);
  void learn_compact_stamp(sample_lines sample);

  std::optional<std::size_t> pattern_;
  std::size_t fraction_digits_ = 0;  // not 0 if the fraction is a count without zeros in front
  bool is_unusual_ = false;
  bool has_byte_behind_comma_ = false;
  bool may_lose_byte_ = false;
  bool has_colon_behind_zone_ = false;
  bool prefers_compact_stamp_ = false;
};

}  // namespace troupe::logs
