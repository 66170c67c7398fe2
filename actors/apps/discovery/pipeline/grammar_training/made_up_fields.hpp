#pragma once

#include "actors/apps/discovery/pipeline/grammar_training/message_writer.hpp"

// Fields of made-up network protocols. They hold what fields hold in captures: constants, zeros, codes,
// ids that the answer repeats, clocks whose upper bytes stand still, numbers much smaller than their width.

namespace troupe::made_up {

/// The habits of one protocol.
struct habits {
  explicit habits(chooser& source);

  chooser& random;
  byte_order order;
  std::vector<std::uint32_t> widths;  // of numbers; a frequent one stands there several times
  double special_ratio;               // of the fields that are no plain numbers
  double constant_ratio;  // of the numbers that a short capture shows with one value only
  double implementation_defined_ratio;  // of the numbers that hosts fill in different ways
  double opposite_order_ratio;          // of the numbers in the other byte order
  double stray_chance;  // that a number has a value outside of its rule, as from a fuzzer
  bool is_aligned;
  std::vector<std::vector<std::string>> addresses;  // sets of hosts, which recur in several fields
};

[[nodiscard]] writer number_field(habits& style, std::uint32_t width);

/// Returns a clock, an address, a float, a hash, a name of a fixed size or an unused area.
[[nodiscard]] writer special_field(habits& style);

/// Returns fields of about so many bytes.
[[nodiscard]] writer fixed_fields(habits& style, std::uint32_t bytes);

}  // namespace troupe::made_up
