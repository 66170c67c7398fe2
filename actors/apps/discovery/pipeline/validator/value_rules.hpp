#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include <troupe/discovery/format.hpp>

namespace troupe::validator {

/// Estimates the probability that the next value is a new one: the number of values that occurred
/// once, divided by the number of all occurrences (Good-Turing estimate, I. J. Good, Biometrika 40,
/// 1953). `seen` has the occurrences of each value. Returns 1 if there were fewer than 16.
[[nodiscard]] double chance_of_new(std::span<const std::uint64_t> seen) noexcept;

/// Checks whether the fields of a message have known values.
///
/// A new value is only an error if many values were seen before: a list of values is *closed* if
/// the probability of a new one is below a threshold, and an open list forbids nothing. Ranges are
/// checked only for fields that every message of a type has, because fields inside lists and
/// choices may have occurred rarely.
class value_rules {
 public:
  /// Threshold for `chance_of_new`.
  static constexpr double closed_threshold = 0.002;
  /// Threshold for the probability that the format itself gives (`field::unlisted`). Chosen by
  /// measurement on 29 protocols, see "Messages held back" in docs/design/format-inference.md.
  static constexpr double unlisted_threshold = 0.02;
  /// Fewer messages or values than this allow no conclusion.
  static constexpr std::uint64_t min_seen = 16;

  explicit value_rules(const format& format);

  /// Returns why the field cannot have these bytes as its value; empty if it can.
  [[nodiscard]] std::string rejection_reason(const field& field,
                                             std::span<const std::uint8_t> bytes) const;

  /// Returns why an element of a BER tree in a message of this type cannot have this tag; empty if
  /// it can.
  [[nodiscard]] std::string tag_rejection_reason(std::uint32_t type, std::uint8_t tag) const;

 private:
  /// The tags of all BER trees of a message type.
  struct known_tags {
    bool closed = true;
    std::string tags;
  };

  void learn(const body& elements, known_tags& tags);
  static void learn(const ber_tree& tree, known_tags& tags);
  void learn(const field& field);
  void learn_ranges(const message_type& type);

  std::unordered_map<const field*, std::vector<std::string_view>> closed_;  // sorted values
  std::unordered_set<const field*> ranged_;
  std::vector<known_tags> tags_;  // by type
};

}  // namespace troupe::validator
