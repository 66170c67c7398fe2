#pragma once

#include "actors/apps/discovery/ingest/logs/notation.hpp"

// Where a log that was read as hex has a second reading.

namespace troupe::logs {

/// Warns if the digits of the sample's messages may be decimal numbers or bits.
void doubt_notation(std::span<const byte_string> messages, notation form, log_output& output);
/// The same for lines with nothing but hex digits.
void doubt_hex_lines(sample_lines lines, log_output& output);

/// Warns if the first byte may be the end of a name or an address.
void doubt_first_byte(const byte_run& run, std::uint64_t line, log_output& output);

/// Whether the lines have a rising clock and one byte, which together pass for hex digits.
[[nodiscard]] bool has_timed_bytes(sample_lines lines);

}  // namespace troupe::logs
