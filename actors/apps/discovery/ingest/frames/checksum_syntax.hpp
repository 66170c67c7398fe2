#pragma once

#include "actors/apps/discovery/ingest/frames/framing.hpp"

// The value of `checksum=` in a framing. It has no spaces and commas, so that it needs no quotes in a shell.

namespace troupe::frames {

/// Returns for example "crc-16/modbus:le", or "crc:poly=0x63:init=0xdc:reflected@1" if the algorithm has no name.
[[nodiscard]] std::string to_string(const checksum_field& field);

/// Reads what `to_string` writes. Returns `nullopt` for other text, and for parameters that do not fit together.
[[nodiscard]] std::optional<checksum_field> parse_checksum_field(std::string_view text);

}  // namespace troupe::frames
