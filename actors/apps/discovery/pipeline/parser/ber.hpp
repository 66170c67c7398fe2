#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

namespace troupe::parser {

/// The tag and the length of one BER element (ITU-T X.690, sections 8.1.2 and 8.1.3). Positions are
/// offsets in the message. The value may extend beyond the scope; the caller must check that.
struct ber_head {
  std::size_t tag_end = 0;      // the tag begins where the element begins
  std::size_t length_end = 0;   // the end of the first length byte, tag_end + 1
  std::size_t value_begin = 0;  // after the length number, which only the long form has
  std::uint64_t value_size = 0;
  bool constructed = false;
  std::string_view problem = {};  // empty if the head is complete and supported
};

/// Reads the head of the element at `offset`; `end` is the end of the scope. Indefinite lengths and
/// length numbers of more than 4 bytes are not supported and give a `problem`.
[[nodiscard]] ber_head read_ber_head(std::span<const std::uint8_t> bytes, std::size_t offset,
                                     std::size_t end) noexcept;

}  // namespace troupe::parser
