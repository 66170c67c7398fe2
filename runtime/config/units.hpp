#pragma once

#include <troupe/support/setting_text.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe {

// Values with a unit, as they are written in configuration files and on the command line. All
// functions are thread-safe.

/// Parses a size in bytes like "64MiB" or "512B". The units are B, KiB, MiB and GiB. Returns
/// `nullopt` for any other text and for more than 2^53 bytes.
[[nodiscard]] std::optional<std::uint64_t> parse_size(std::string_view text);

/// Writes the value in the largest unit that divides it: "64MiB".
[[nodiscard]] std::string size_text(std::uint64_t bytes);

}  // namespace troupe
