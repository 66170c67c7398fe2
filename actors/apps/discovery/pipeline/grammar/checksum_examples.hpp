#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "actors/apps/discovery/pipeline/grammar/checksum_position.hpp"
#include "actors/apps/discovery/pipeline/grammar/crc_algebra.hpp"

namespace troupe::grammar {

inline constexpr std::array both_orders{byte_order::big, byte_order::little};

/// The bytes of a message that a checksum covers.
struct byte_range {
  std::uint32_t from = 0;  // must fit into a `crc_rewinder::start_set`
  std::uint32_t skip_at_end = 0;
};

/// The messages as a checksum at one position sees them. They must be sorted by size, the shortest first.
/// Messages without a value at that position are left out. Where the range ends at the checksum, so do they.
class checksum_examples {
 public:
  checksum_examples(std::span<const bytes_view> messages, const checksum_position& checksum);

  [[nodiscard]] std::size_t size() const { return examples_.size(); }

  /// A rule is first tried on these two examples, so that one damaged message does not hide it.
  [[nodiscard]] std::array<std::size_t, 2> screening_indices() const {
    return {size() / 4, size() * 2 / 3};
  }

  /// Returns the bytes of an example without `from` bytes at their start and `skip_at_end` at their end.
  [[nodiscard]] bytes_view covered(std::size_t index, std::uint32_t from,
                                   std::uint32_t skip_at_end) const {
    const auto& entry = examples_[index];
    const auto end = entry.size - std::min<std::size_t>(entry.size, skip_at_end);
    return bytes_view(bytes_).subspan(entry.begin, end).subspan(std::min<std::size_t>(end, from));
  }
  /// Returns the checksum of an example, read in each of `both_orders`.
  [[nodiscard]] std::array<std::uint32_t, 2> stored(std::size_t index) const {
    return examples_[index].stored;
  }
  [[nodiscard]] codeword get(std::size_t index, const checksum_relation& range,
                             byte_order order) const {
    return {covered(index, range.from, range.skip_at_end),
            stored(index)[static_cast<std::size_t>(order)]};
  }

  /// Whether each byte of the checksum varies about as much as those of a CRC do.
  [[nodiscard]] bool looks_like_crc() const;

  checksum_position position;

 private:
  struct example {
    std::size_t begin = 0;  // in `bytes_`
    std::size_t size = 0;
    std::array<std::uint32_t, 2> stored{};  // by byte order
  };

  std::vector<std::uint8_t> bytes_;  // of all examples, with zeros in the place of the checksum
  std::vector<example> examples_;
};

}  // namespace troupe::grammar
