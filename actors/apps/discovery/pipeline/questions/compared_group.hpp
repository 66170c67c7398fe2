#pragma once

#include "actors/apps/discovery/pipeline/questions/comparison.hpp"
#include "actors/apps/discovery/pipeline/questions/message_classes.hpp"

namespace troupe::questions {

/// A difference while it is searched for. If it `differs`, its `news` are the samples of all states.
struct candidate_difference : difference {
  std::vector<class_clause> clauses = {};
  value_series::occurrence witness = {};             // the value in the example
  std::vector<value_series::occurrence> shown = {};  // by state; the size is 0 unless it is steady

  /// Whether bytes select its class, and not only the type or the size.
  [[nodiscard]] bool is_selected() const { return !clauses.empty() && clauses.back().mask != 0; }
};

[[nodiscard]] bool overlap(const value_series::occurrence& left,
                           const value_series::occurrence& right);

/// Returns at most six bytes in hex.
[[nodiscard]] std::string short_hex(std::span<const std::uint8_t> bytes);

/// The messages of one group, with their states and with what inference says of each. It borrows its arguments.
struct compared_group {
  compared_group(const experiment& order, const joined_recordings& joined,
                 const parsed_traffic& parsed);

  /// Lowers the evidence of bytes that lie in a checksum, a counter or a clock, and sets their role.
  void discount_role(candidate_difference& found) const;

  const experiment& recordings;
  const joined_recordings& captures;
  const parsed_traffic& traffic;
  std::vector<stated_message> messages;  // without escapes
  /// By message, its type, and the number of its bytes before an encoding.
  std::vector<std::pair<const value_series*, std::uint32_t>> headers;
  /// By message, its checksums, counters and clocks.
  std::vector<std::vector<std::pair<value_series::occurrence, field_kind>>> running;
};

}  // namespace troupe::questions
