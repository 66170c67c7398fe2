#pragma once

#include <array>
#include <bitset>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include <troupe/discovery/format.hpp>
#include "actors/apps/discovery/pipeline/parser/selection.hpp"

namespace troupe::validator {

/// Recognises a message of another protocol by its first bytes, even if a format is based on so few messages
/// that no single value is certain. A new message of the protocol differs from the known ones in some bytes,
/// and a foreign one in nearly all.
///
/// For each offset, the keywords, values and ranges of all types give a distribution of the byte. A message
/// is foreign if its bytes are much less likely with these distributions than in a protocol of which nothing
/// is known. docs/design/format-inference.md says how the limits were chosen.
class start_profile {
 public:
  static constexpr std::size_t max_bytes = 32;
  /// A message is foreign if it is less likely by more than this many bits.
  static constexpr double max_surprise_bits = 12;
  /// A message of a known type is never foreign unless so many of its bytes are new to that type.
  static constexpr std::size_t min_new_bytes = 2;

  explicit start_profile(const format& format);

  /// Returns why the message is foreign, or an empty string.
  [[nodiscard]] std::string rejection_reason(const parser::selected_type& type,
                                             std::span<const std::uint8_t> message) const;

 private:
  /// For each offset, the values that the byte had. None are set if nothing is known about it.
  using byte_sets = std::array<std::bitset<256>, max_bytes>;

  static void add_field(byte_sets& sets, const field& leaf, std::size_t offset);
  void add_keywords(const selector& pick);
  /// Returns by how many bits the byte is less likely than in an unknown protocol.
  [[nodiscard]] double surprise_bits(std::size_t offset, std::uint8_t byte) const;

  const format& format_;
  std::vector<byte_sets> by_type_;
};

}  // namespace troupe::validator
