#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "actors/apps/discovery/pipeline/grammar/scopes.hpp"

namespace troupe::grammar {

/// Whether the bytes begin with a date and time in six parts, in any usual order, binary or BCD.
[[nodiscard]] bool begins_with_date(bytes_view bytes);

/// Whether so many seconds since 1970 lie between 2000 and 2040.
[[nodiscard]] constexpr bool is_recent(double seconds) {
  return seconds > 946'684'800 && seconds < 2'208'988'800;
}

/// Returns seconds since 1970 as "2024-01-15 10:00:00", in UTC.
[[nodiscard]] std::string date_text(double seconds);

struct clock_reading {
  std::string meaning;  // "seconds since 1970, 2024-01-15 10:00:00 to 2024-01-15 10:08:20"
  bool follows_capture =
      false;  // it advances as the capture time does, in steps of various lengths
};

/// Reads the values of a field, one scope each, as a clock: a date in parts, a count since a usual
/// epoch, or ticks that follow the capture time. Returns `nullopt` if no reading fits.
[[nodiscard]] std::optional<clock_reading> read_clock(std::span<const scope> values,
                                                      const sample_list& samples, byte_order order);

}  // namespace troupe::grammar
