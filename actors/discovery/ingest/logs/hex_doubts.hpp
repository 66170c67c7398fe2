#pragma once

#include "actors/discovery/ingest/logs/notation.hpp"

// Where a log that was read as hex has a second reading.

namespace troupe::logs {

/// Warns if the digits of the sample's messages may be decimal numbers or bits.
void doubt_notation(std::span<const byte_string> messages, notation form, log_output& output);
/// The same for lines with nothing but hex digits.
void doubt_hex_lines(sample_lines lines, log_output& output);

/// Warns if lines have a second run of bytes, which is neither constant nor a part of the message.
class other_run_check {
 public:
  void check(const byte_run& message, notation form, std::uint64_t line, log_output& output);

 private:
  byte_string first_run_;
  std::size_t checked_lines_ = 0;
};

}  // namespace troupe::logs
