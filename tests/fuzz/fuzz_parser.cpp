// The first two bytes of the input say how many of the following bytes generate a format. The rest
// of the input is a message.

#include <algorithm>
#include <cstdlib>
#include <span>

#include "actors/apps/discovery/pipeline/parser/parser.hpp"
#include "actors/apps/discovery/pipeline/validator/validator.hpp"
#include "tests/actors/apps/discovery/pipeline/parser/wild_formats.hpp"

namespace {

using bytes_view = std::span<const std::uint8_t>;

/// Generates a format from bytes. Each decision uses one byte, so that a changed byte changes only
/// one decision. When the bytes are used up, they continue as zeros.
troupe::format format_from(bytes_view bytes) {
  return troupe::parser::make_wild_format([bytes]() mutable -> std::uint64_t {
    if (bytes.empty()) return 0;
    const auto byte = bytes.front();
    bytes = bytes.subspan(1);
    return byte;
  });
}

troupe::traffic_group group_of(bytes_view bytes) {
  troupe::traffic_group group;
  group.flows.resize(1);
  group.bytes.assign(bytes.begin(), bytes.end());
  troupe::message message;
  message.size = static_cast<std::uint32_t>(bytes.size());
  group.messages = {message, message};
  return group;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const bytes_view input(data, size);
  if (size < 2) return 0;
  const auto format_size = std::size_t{input[0]} | std::size_t{input[1]} << 8;
  const auto content = input.subspan(2);
  const auto format_bytes = content.first(std::min(format_size, content.size()));
  const auto message = content.subspan(format_bytes.size());
  const auto message_format = format_from(format_bytes);

  const auto parsed = troupe::parser::message_parser(message_format)
                          .parse(message, troupe::direction::client_to_server);
  std::size_t offset = 0;
  for (const auto& leaf : parsed.fields) {
    if (leaf.offset != offset || leaf.size == 0) std::abort();
    offset += leaf.size;
  }
  if (offset != message.size()) std::abort();
  const auto validation = troupe::validator::validate(message_format, group_of(message),
                                                      troupe::validation_level::enterprise, {});
  if (validation.messages != 2) std::abort();
  return 0;
}
