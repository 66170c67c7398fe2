#pragma once

#include "actors/apps/discovery/ingest/logs/log_parser.hpp"

namespace troupe::logs {

/// How bytes are written. If two notations explain a log equally well, the earlier one is chosen.
enum class notation : std::uint8_t {
  quoted,    // b'\x55Z', "\125"
  prefixed,  // 0x55, 0xAA, or $55 $AA, or 55h AAh
  spaced,    // 55 AA
  colons,    // 55:AA
  dashes,    // 55-AA
  dots,      // 55.AA
  commas,    // 55,AA
  brackets,  // [55][AA] or <55><AA>
  compact,   // 55AA
  decimal,   // 85 170, or 85, -86
  unpadded,  // 55 AA 0 7
};

/// Bytes that stand together in a line.
struct byte_run {
  byte_string bytes;
  std::string_view before;  // the text on both sides
  std::string_view after;
};

[[nodiscard]] std::vector<byte_run> find_runs(std::string_view text, notation form);

/// Returns the run that is most likely the message of the line: the longest, unless that is a label in brackets.
[[nodiscard]] std::optional<byte_run> main_run(std::string_view text, notation form);

/// Returns the notation that finds most bytes in runs of at least `min_bytes`. Equal runs count once, so that
/// an address on every line does not win.
[[nodiscard]] std::optional<notation> choose_notation(sample_lines texts, std::size_t min_bytes,
                                                      const parser_options& options = {});

/// Parses the hex digits at the beginning of a row of a dump. The same bytes may follow as text, which can look
/// like more digits.
[[nodiscard]] byte_string parse_dump_row(std::string_view row);

/// Returns the line without the column of text that repeats its bytes. That text could pass for more bytes, a
/// time or a remark. The gap before it stays.
[[nodiscard]] std::string without_text_column(std::string_view line);

/// Resolves the escapes of C and Python.
[[nodiscard]] byte_string unescape(std::string_view text);

}  // namespace troupe::logs
