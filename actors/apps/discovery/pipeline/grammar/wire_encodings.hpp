#pragma once

#include <optional>
#include <span>
#include <string>

#include "actors/apps/discovery/pipeline/grammar/checksum_search.hpp"

// Binary messages that are changed as a whole for the wire. Inference works on the decoded bytes.

namespace troupe::grammar {

/// Each byte is written as two hexadecimal digits, between a start and an end that are not.
struct hex_text {
  std::string start;
  std::string end;
  bool is_upper_case = true;
  /// A checksum of the characters, whose digits stand before the end. They are not decoded.
  std::optional<found_checksum> checksum = {};

  /// The number of characters behind the digits that are decoded.
  [[nodiscard]] std::uint32_t trailer_size() const {
    return checksum ? checksum->position.distance : static_cast<std::uint32_t>(end.size());
  }
};

/// Recognises hexadecimal text in 19 of 20 messages.
[[nodiscard]] std::optional<hex_text> find_hex_text(std::span<const scope> messages);

/// Returns the checksum of the characters of hexadecimal text. A known one is taken without a search if it holds.
[[nodiscard]] std::optional<found_checksum> find_character_checksum(
    const hex_text& text, std::span<const scope> messages,
    const std::optional<found_checksum>& known, const work_context& work);

/// Recognises the byte stuffing of HDLC, SLIP and their relatives: all messages end with a flag that
/// none has inside, and a usual mark is only ever followed by its codes. Where few messages have the mark,
/// their checksum decides, and without one a single message is not enough.
[[nodiscard]] std::optional<escaping> find_escaping(std::span<const scope> messages,
                                                    const work_context& work = {});

/// Return the group with decoded messages. One that is no hexadecimal text stays as it is.
[[nodiscard]] traffic_group decoded(const traffic_group& group, const hex_text& text);
[[nodiscard]] traffic_group decoded(const traffic_group& group, const escaping& escapes);

/// Turns the format of the decoded messages into that of the text, except for sizes and ends of
/// messages. It may only have fields, lists and choices, none of them with a size that a field gives.
void encode_format(format& inferred, const hex_text& text);

}  // namespace troupe::grammar
