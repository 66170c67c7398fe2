#include "actors/discovery/pipeline/grammar/checksum_position.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "actors/discovery/pipeline/grammar/byte_class.hpp"
#include "actors/discovery/pipeline/parser/checksums.hpp"

namespace troupe::grammar {

namespace {

/// Returns the values at a position, in the order of the messages that have one.
std::vector<std::uint64_t> values_at(std::span<const bytes_view> messages,
                                     const checksum_position& position) {
  std::vector<std::uint64_t> values;
  values.reserve(messages.size());
  for (const auto message : messages) {
    const auto offset = position.offset_in(message.size());
    if (!offset) continue;
    if (const auto value = parser::stored_checksum(
            position.written, message.subspan(*offset, position.width), byte_order::big))
      values.push_back(*value);
  }
  return values;
}

/// Whether the first two bytes at the position, and the byte before them, are zero in all messages.
bool begins_in_padding(std::span<const bytes_view> messages, const checksum_position& position) {
  return std::ranges::all_of(messages, [&](bytes_view message) {
    const auto offset = position.offset_in(message.size());
    return !offset || (*offset > 0 && are_zeros(message.subspan(*offset - 1, 3)));
  });
}

bool may_be_checksum(std::span<const bytes_view> messages, const checksum_position& position) {
  // A sum of 16 bits behind padding would also pass as the much rarer one of 32 bits.
  if (position.bits() == 32 && begins_in_padding(messages, position)) return false;
  auto values = values_at(messages, position);
  if (values.size() * 4 < messages.size() * 3) return false;
  // Where the last byte is the XOR of all others, a counter is the XOR of all others too.
  std::size_t increments = 0;
  for (std::size_t i = 1; i < values.size(); ++i)
    increments += values[i] - values[i - 1] == 1 ? 1U : 0U;
  if (!position.in_trailer && increments * 3 > values.size()) return false;
  // So few different values are needed that a search is faster than sorting.
  const auto min_distinct = std::max<std::size_t>(3, values.size() / 6);
  auto distinct_end = values.begin();
  for (const auto value : values) {
    if (std::find(values.begin(), distinct_end, value) == distinct_end) *distinct_end++ = value;
    if (std::cmp_equal(distinct_end - values.begin(), min_distinct)) return true;
  }
  return false;
}

}  // namespace

std::uint32_t end_mark_size(std::span<const bytes_view> messages) {
  std::uint32_t size = 0;
  for (; size < 4 && !messages.empty(); ++size) {
    std::array<std::size_t, 256> counts{};
    for (const auto message : messages)
      if (message.size() > size) ++counts[message[message.size() - 1 - size]];
    if (std::ranges::max(counts) * 10 < messages.size() * 9) break;
  }
  return size;
}

std::vector<checksum_position> checksum_positions(std::span<const bytes_view> messages) {
  using enum checksum_relation::encoding;
  constexpr std::uint32_t max_header_bytes = 24;
  std::vector<checksum_position> positions;
  // The upper bytes of a sum can look like an end mark, so shorter marks are tried as well.
  for (auto mark = end_mark_size(messages) + 1; mark-- > 0;) {
    for (const auto& [width, written] :
         {std::pair{2U, binary}, {1U, binary}, {4U, binary}, {1U, bcd}, {2U, hex}, {4U, hex}})
      positions.push_back(
          {.in_trailer = true, .distance = mark + width, .width = width, .written = written});
  }
  for (std::uint32_t offset = 0; offset < max_header_bytes; ++offset)
    for (const auto width : {2U, 1U, 4U})
      positions.push_back({.in_trailer = false, .distance = offset, .width = width});
  std::erase_if(positions,
                [&](const auto& position) { return !may_be_checksum(messages, position); });
  return positions;
}

}  // namespace troupe::grammar
