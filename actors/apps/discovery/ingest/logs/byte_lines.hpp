#pragma once

#include "actors/apps/discovery/ingest/logs/log_parser.hpp"

namespace troupe::logs {

/// Reads one byte a line, in hex without a zero in front, as `Serial.println(byte, HEX)` writes it.
/// Returns null for other samples.
[[nodiscard]] parser_ptr make_byte_lines(sample_lines sample, const parser_options& options = {});

}  // namespace troupe::logs
