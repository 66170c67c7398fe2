#pragma once

#include <cstdint>
#include <string>

#include <troupe/discovery/format.hpp>

// The words in which reports describe a field. They may contain bytes of the traffic that are not yet cleaned.

namespace troupe::cli {

/// Returns how the bytes are read: "u8", "s16 le /10", "float be", "BCD", "text". `width` is 0 if it varies.
[[nodiscard]] std::string notation_text(field_kind kind, std::uint32_t width, byte_order order,
                                        const number_format& number);

/// Returns "7", "7-8", or the name of a field that moves.
[[nodiscard]] std::string position_text(const field_hint& hint);

/// Returns "2", "rest", "length_1 - 4".
[[nodiscard]] std::string size_text(const size_rule& size, const body& enclosing);

/// Returns what a field holds: "always 0x11", "number of bytes that follow", "3240 to 3380".
[[nodiscard]] std::string content_text(const field& field, const body& enclosing);

[[nodiscard]] std::string name_in(const body& elements, std::uint32_t index);

}  // namespace troupe::cli
