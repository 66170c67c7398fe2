#pragma once

#include <array>

#include "actors/apps/discovery/pipeline/grammar_training/message_writer.hpp"

namespace troupe::made_up {

/// Makes the bodies of one device's messages. Several types may show the same measurements.
class readings_maker {
 public:
  explicit readings_maker(chooser& random);

  /// Returns the bodies of a report and, with `pair_chance`, of its question or acknowledgement, in the order
  /// in which they are sent. A missing one is an empty writer.
  [[nodiscard]] std::array<writer, 2> report_exchange(bool is_polled, bool is_most_frequent,
                                                      double pair_chance);

  /// Returns a request for a block of registers, and the answer with their values.
  [[nodiscard]] std::array<writer, 2> register_exchange();

 private:
  /// Returns what a device reports. Its most frequent message nearly always has measurements.
  [[nodiscard]] writer report(bool is_most_frequent);

  /// Returns a question or an acknowledgement, which is empty or short.
  [[nodiscard]] writer short_body();

  [[nodiscard]] std::vector<writer> some_measurements(std::size_t max_count);
  [[nodiscard]] writer readings();
  [[nodiscard]] writer records();
  [[nodiscard]] writer tagged();

  chooser& random_;
  std::vector<writer> measurements_;
  writer clock_;  // may be empty
};

/// Returns seconds since 1970, milliseconds since the device started, or a date in six parts.
[[nodiscard]] writer device_clock(chooser& random);

/// Returns the number of a device: binary, BCD or text. Those of one maker begin alike.
[[nodiscard]] writer serial_number(chooser& random);

}  // namespace troupe::made_up
