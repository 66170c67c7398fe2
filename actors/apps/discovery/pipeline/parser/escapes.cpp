#include "actors/apps/discovery/pipeline/parser/escapes.hpp"

namespace troupe::parser {

unescaped_message unescape(const escaping& escapes, std::span<const std::uint8_t> message) {
  unescaped_message out;
  for (std::uint32_t offset = 0; offset < message.size(); ++offset) {
    out.wire_offsets.push_back(offset);
    const bool is_pair = offset > 0 && offset + 2 < message.size() &&
                         message[offset] == escapes.mark &&
                         escapes.replacements.contains(message[offset + 1]);
    out.bytes.push_back(is_pair ? escapes.replacements.at(message[++offset]) : message[offset]);
  }
  out.wire_offsets.push_back(static_cast<std::uint32_t>(message.size()));
  return out;
}

}  // namespace troupe::parser
