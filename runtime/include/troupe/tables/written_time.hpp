#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace troupe::tables {

enum class date_order : std::uint8_t { day_first, month_first, year_first };

/// A date, a time of day or both, as far as one cell tells. Which number of 3/5/24 is the day is left to
/// `time_reader`, which sees the whole column.
struct written_time {
  std::vector<int> numbers = {};     // of the date, in the order in which they are written
  int named_month = 0;               // 1 to 12, if it is written as a word
  char date_separator = 0;           // behind the first number
  std::optional<double> clock = {};  // seconds since midnight
  std::optional<int> zone = {};      // seconds east of UTC

  [[nodiscard]] bool has_date() const { return !numbers.empty(); }

  /// Returns the date, if there is such a day. `order` only decides where the cell does not.
  [[nodiscard]] std::optional<std::chrono::sys_days> date(date_order order, int usual_year) const;
};

/// Reads spellings such as 2024-03-05T12:00:16.5+01:00, 05.03.2024 12:00, 3/5/24 1:00 PM,
/// Tue Mar 5 12:00:16 UTC 2024, 2024年3月5日, 20240305T120016Z and 12:00. A plain number is none.
[[nodiscard]] std::optional<written_time> read_written_time(std::string_view cell);

}  // namespace troupe::tables
