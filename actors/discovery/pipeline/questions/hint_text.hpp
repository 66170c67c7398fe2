#pragma once

#include <string>
#include <string_view>

#include <troupe/discovery/format.hpp>
#include <troupe/result.hpp>

namespace troupe::questions {

/// Reads `[TYPE] OFFSET:WIDTH = NAME [WORD...]`, or the same with the inferred name of a field in the place
/// of offset and width. The words are be, le, signed, bcd, hex, decimal, float, text, flags, id, sequence,
/// timestamp, bytes, and a scale such as /10, *0.5 or -40.
[[nodiscard]] result<field_hint> parse_hint(std::string_view text);

/// Returns the text that `parse_hint` reads.
[[nodiscard]] std::string hint_text(const field_hint& hint);

}  // namespace troupe::questions
