#include "actors/apps/discovery/pipeline/grammar/checksum_examples.hpp"

#include <bitset>

#include "actors/apps/discovery/pipeline/parser/checksums.hpp"

namespace troupe::grammar {

checksum_examples::checksum_examples(std::span<const bytes_view> messages,
                                     const checksum_position& checksum)
    : position(checksum) {
  std::size_t total_bytes = 0;
  for (const auto message : messages) total_bytes += message.size();
  bytes_.reserve(total_bytes);
  examples_.reserve(messages.size());
  const auto other_bits = ~parser::checksum_mask(position.written, position.partial_bits);
  for (auto message : messages) {
    const auto offset = position.offset_in(message.size());
    if (!offset) continue;
    const auto digits = message.subspan(*offset, position.width);
    const auto big = position.value_of(digits, byte_order::big);
    const auto little = position.value_of(digits, byte_order::little);
    if (!big || !little) continue;
    if (position.ends_range()) message = message.first(*offset);
    const auto begin = bytes_.size();
    examples_.push_back({begin,
                         message.size(),
                         {static_cast<std::uint32_t>(*big), static_cast<std::uint32_t>(*little)}});
    bytes_.insert(bytes_.end(), message.begin(), message.end());
    if (position.ends_range()) continue;
    for (auto& byte : std::span(bytes_).subspan(begin + *offset, position.width))
      byte = static_cast<std::uint8_t>(byte & other_bits);
  }
}

bool checksum_examples::looks_like_crc() const {
  for (std::uint32_t shift = 0; shift < position.bits(); shift += 8) {
    std::bitset<256> values;
    for (const auto& entry : examples_) values.set(entry.stored[0] >> shift & 0xffU);
    if (values.count() < std::max<std::size_t>(2, size() / 5)) return false;
  }
  return true;
}

}  // namespace troupe::grammar
