#pragma once

#include <array>

#include "actors/apps/discovery/ingest/logs/log_parser.hpp"

namespace troupe::logs {

/// One byte that a logic analyser decoded.
struct decoded_byte {
  log_record record;
  std::optional<double> position;  // in seconds or in samples
  std::uint64_t transfer =
      0;  // changes where the bus shows the end of a message, as SPI and I2C do
};

/// Joins single bytes into messages, for each direction by itself. A message ends with its transfer. Without
/// transfers it ends at a pause of 3.5 times the usual distance of bytes, as in Modbus RTU. Without positions it
/// ends when the other side sends.
class byte_joiner {
 public:
  /// `output` must outlive the joiner.
  explicit byte_joiner(log_output& output) : output_(output) {}

  void add(decoded_byte byte);
  void finish();

 private:
  void learn_pause();
  void append(const decoded_byte& byte);
  void deliver(decoded_byte& message, std::string_view framing);

  log_output& output_;
  std::vector<decoded_byte> first_bytes_;  // They wait until the usual distance is known.
  std::optional<double> pause_;
  std::array<decoded_byte, 2> open_messages_;  // each with the position of its last byte
};

}  // namespace troupe::logs
