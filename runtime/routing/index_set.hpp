#pragma once

#include <bit>
#include <cstdint>
#include <vector>

namespace troupe::routing {

/// A set of small numbers, with one bit for each.
class index_set {
 public:
  static constexpr std::uint32_t none = UINT32_MAX;

  void insert(std::uint32_t index) {
    if (index / word_bits >= words_.size()) words_.resize(index / word_bits + 1);
    words_[index / word_bits] |= bit_of(index);
  }
  /// The index must have been inserted at some time.
  void erase(std::uint32_t index) { words_[index / word_bits] &= ~bit_of(index); }

  /// The lowest member that is not below `index`, or `none`.
  [[nodiscard]] std::uint32_t next(std::uint32_t index) const {
    for (; index / word_bits < words_.size(); index += word_bits - index % word_bits) {
      if (const std::uint64_t rest = words_[index / word_bits] >> (index % word_bits))
        return index + static_cast<std::uint32_t>(std::countr_zero(rest));
    }
    return none;
  }

 private:
  static constexpr std::uint32_t word_bits = 64;
  static std::uint64_t bit_of(std::uint32_t index) {
    return std::uint64_t{1} << (index % word_bits);
  }

  std::vector<std::uint64_t> words_;
};

}  // namespace troupe::routing
