#pragma once

#include <array>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <span>

#include "actors/apps/discovery/pipeline/grammar/checksum_examples.hpp"

namespace troupe::grammar {

/// Tries a rule on the two screening examples, in several ranges and both byte orders. Nearly all rules fail
/// here, so only a few have to be checked in all examples.
class checksum_screen {
 public:
  static constexpr std::size_t max_ranges = 16;
  /// For each byte order, the indices of the ranges in which a rule fits at least one of the examples.
  using fitting_ranges = std::array<std::bitset<max_ranges>, 2>;

  /// Both arguments must outlive the screen. Ranges with the same end should be neighbours.
  checksum_screen(const checksum_examples& examples, std::span<const byte_range> ranges);

  [[nodiscard]] const checksum_examples& examples() const { return examples_; }
  [[nodiscard]] std::span<const byte_range> ranges() const { return ranges_; }

  /// The range of the rule is ignored. A range without bytes never fits, and a checksum of one byte fits only
  /// as big-endian. The polynomial of a CRC must be odd.
  [[nodiscard]] fitting_ranges try_rule(const checksum_relation& rule) const;

  /// Returns what `try_rule` takes from the budget of a search, in bytes.
  [[nodiscard]] std::size_t cost_of(const checksum_relation& rule) const {
    return rule.polynomial != 0 ? polynomial_cost_ : sum_cost_;
  }

 private:
  [[nodiscard]] fitting_ranges try_forwards(const checksum_relation& rule) const;
  /// One backward pass of a CRC tests all ranges with the same end.
  [[nodiscard]] fitting_ranges try_backwards(const checksum_relation& crc) const;

  const checksum_examples& examples_;
  std::span<const byte_range> ranges_;
  std::size_t polynomial_cost_ = 0;
  std::size_t sum_cost_ = 0;
};

}  // namespace troupe::grammar
