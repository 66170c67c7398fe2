#include "actors/apps/discovery/pipeline/parser/ber.hpp"

#include "actors/apps/discovery/pipeline/parser/numbers.hpp"

namespace troupe::parser {

namespace {

constexpr std::uint8_t constructed_bit = 0x20;
constexpr std::uint8_t high_number = 0x1f;  // the tag number follows in further bytes of 7 bits
constexpr std::uint8_t indefinite = 0x80;
constexpr std::size_t max_length_bytes = 4;  // messages are shorter than 4 GiB

/// The end of the tag that begins at `offset`, or `end + 1` if the tag does not end before `end`.
std::size_t tag_end(std::span<const std::uint8_t> bytes, std::size_t offset,
                    std::size_t end) noexcept {
  if ((bytes[offset] & high_number) != high_number) return offset + 1;
  for (std::size_t next = offset + 1; next < end; ++next)
    if ((bytes[next] & 0x80) == 0) return next + 1;
  return end + 1;
}

}  // namespace

ber_head read_ber_head(std::span<const std::uint8_t> bytes, std::size_t offset,
                       std::size_t end) noexcept {
  ber_head head;
  const auto fail = [&head](std::string_view problem) {
    head.problem = problem;
    return head;
  };
  if (offset >= end) return fail("the tag is missing");
  head.constructed = (bytes[offset] & constructed_bit) != 0;
  head.tag_end = tag_end(bytes, offset, end);
  if (head.tag_end > end) return fail("the tag does not end");
  if (head.tag_end == end) return fail("the length is missing");
  const auto first = bytes[head.tag_end];
  head.length_end = head.tag_end + 1;
  head.value_begin = head.length_end;
  head.value_size = first;
  if (first < indefinite) return head;
  if (first == indefinite) return fail("an indefinite length is not supported");
  const std::size_t width = first & 0x7fU;
  if (width > max_length_bytes) return fail("the length has more than 4 bytes");
  if (end - head.length_end < width) return fail("the length does not end");
  head.value_begin = head.length_end + width;
  head.value_size = read_number(bytes.subspan(head.length_end, width), byte_order::big);
  return head;
}

}  // namespace troupe::parser
