#include "actors/apps/discovery/pipeline/grammar/checksum_position.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "actors/apps/discovery/pipeline/grammar/byte_class.hpp"
#include "actors/apps/discovery/pipeline/parser/checksums.hpp"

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
    if (const auto value =
            position.value_of(message.subspan(*offset, position.width), byte_order::big))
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

void add_numbers(std::vector<checksum_position>& positions, checksum_position position) {
  using enum checksum_relation::encoding;
  const auto distance = position.distance;
  for (const auto& [width, written] :
       {std::pair{2U, binary}, {1U, binary}, {4U, binary}, {1U, bcd}, {2U, hex}, {4U, hex}}) {
    if (written != binary && (!position.in_trailer || position.is_inner)) return;
    position.width = width;
    position.written = written;
    position.distance = distance + (position.in_trailer ? width : 0);
    positions.push_back(position);
  }
}

void add_bits(std::vector<checksum_position>& positions, checksum_position position) {
  using enum checksum_relation::encoding;
  position.distance += position.in_trailer ? 1 : 0;
  for (const auto& [bits, written] : {std::pair{4U, low_bits}, {4U, high_bits}, {7U, low_bits}}) {
    position.partial_bits = bits;
    position.written = written;
    positions.push_back(position);
  }
}

void add_inner(std::vector<checksum_position>& positions, std::span<const bytes_view> messages) {
  constexpr std::uint32_t max_bytes_behind = 8;
  const auto size = messages.empty() ? 0 : std::ranges::max(messages, {}, &bytes_view::size).size();
  const bool is_one_size =
      std::ranges::all_of(messages, [&](bytes_view message) { return message.size() == size; });
  // In messages of one size, the offsets from the start reach the same bytes.
  if (!is_one_size || size > max_inner_offset)
    for (auto behind = end_mark_size(messages) + 1; behind <= max_bytes_behind; ++behind)
      add_numbers(positions, {.distance = behind, .is_inner = true});
  for (std::uint32_t offset = 2; offset <= max_inner_offset && offset < size; ++offset)
    add_numbers(positions, {.in_trailer = false, .distance = offset, .is_inner = true});
}

}  // namespace

std::optional<std::uint64_t> checksum_position::value_of(bytes_view bytes, byte_order order) const {
  if (partial_bits == 0) return parser::stored_checksum(written, bytes, order);
  return parser::stored_checksum({.bits = partial_bits, .written = written}, bytes, order);
}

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

std::vector<checksum_position> checksum_positions(std::span<const bytes_view> messages,
                                                  position_set wanted) {
  using enum position_set;
  constexpr std::uint32_t max_header_bytes = 24;
  std::vector<checksum_position> positions;
  const auto add = wanted == trailer_bits || wanted == header_bits ? add_bits : add_numbers;
  if (wanted == inner) {
    add_inner(positions, messages);
  } else if (wanted == trailer || wanted == trailer_bits) {
    // The upper bytes of a sum can look like an end mark, so shorter marks are tried as well.
    for (auto mark = end_mark_size(messages) + 1; mark-- > 0;) add(positions, {.distance = mark});
  } else {
    for (std::uint32_t offset = 0; offset < max_header_bytes; ++offset)
      add(positions, {.in_trailer = false, .distance = offset});
  }
  std::erase_if(positions,
                [&](const auto& position) { return !may_be_checksum(messages, position); });
  return positions;
}

}  // namespace troupe::grammar
