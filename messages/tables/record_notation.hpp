#pragma once

#include <troupe/tables/times.hpp>

#include <vector>

namespace troupe::tables {

/// Reads the dates and numbers of an input that comes record by record, so that no whole column can decide
/// how they are written. The options decide, then a sample if there is one, and then each cell for itself.
/// Only a sample leads to a guess. Without it, a cell that has two readings has no value.
class record_notation {
 public:
  explicit record_notation(notation_options options = {}) : options_(options) {}

  /// Takes the dates and the fractions of the first records, and returns what had to be guessed.
  [[nodiscard]] std::vector<doubt> decide(std::span<const std::string> dates,
                                          std::span<const std::string> fractions, char separator);

  /// Returns the seconds since 1970 of a date with its year, in UTC unless it has a zone. Of two readings,
  /// one holds that is within two days of the date before it.
  [[nodiscard]] std::optional<double> read_date(std::string_view cell);
  /// Reads a number without a unit.
  [[nodiscard]] std::optional<double> read_fraction(std::string_view cell) const;
  /// The same for a count, in which 1,651 and 1.651 have a mark between thousands unless the input
  /// has shown otherwise.
  [[nodiscard]] std::optional<double> read_whole(std::string_view cell) const;

  [[nodiscard]] const notation_options& options() const { return options_; }

 private:
  notation_options options_;  // with the decimal mark of the sample
  std::optional<time_reader> sampled_dates_;
  std::optional<period> previous_date_;
};

/// Removes the quotes that a spreadsheet has put around a cell of a format that has none of its own.
[[nodiscard]] std::string_view without_quotes(std::string_view cell);

/// Returns the seconds since 1970 of a spreadsheet's day number: 45356.5 is noon of 2024-03-05.
[[nodiscard]] std::optional<double> seconds_of_day_number(double days);

}  // namespace troupe::tables
