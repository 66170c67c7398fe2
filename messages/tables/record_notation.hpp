#pragma once

#include <troupe/tables/times.hpp>

#include <vector>

namespace troupe::tables {

/// What a cell without a unit is worth in a file with decimal points, and in one with decimal commas.
struct number_readings {
  std::optional<double> point;
  std::optional<double> comma;
  std::optional<decimal_mark> shown;  // The cell proves that its file has this mark.

  [[nodiscard]] static number_readings of_fraction(std::string_view cell);
  /// As a count, 1.651 shows a decimal comma, while 2.000 shows nothing.
  [[nodiscard]] static number_readings of_count(std::string_view cell);

  [[nodiscard]] bool is_ambiguous() const { return point != comma; }
  [[nodiscard]] std::optional<double> value_for(decimal_mark mark) const {
    return mark == decimal_mark::point ? point : comma;
  }
};

/// The cells of the first records of an input.
struct notation_sample {
  std::vector<std::string> dates;
  std::vector<std::string> fractions;
  std::vector<std::string> counts;
};

/// Reads the dates and numbers of an input that comes record by record, so that no whole column can decide
/// how they are written. The options decide, then a sample if there is one, and then the cells as they come.
/// Only a sample leads to a guess. The input has one decimal mark, which stays once it is known.
class record_notation {
 public:
  explicit record_notation(notation_options options = {})
      : options_(options), mark_(options.mark) {}

  /// `separator` is that of the cells. It helps with a guess.
  void decide(const notation_sample& sample, char separator);

  /// Returns the seconds since 1970 of a date with its year, in UTC unless it has a zone. Of two readings,
  /// one holds that is within two days of the date before it.
  [[nodiscard]] std::optional<double> read_date(std::string_view cell);
  /// Reads a number without a unit. While the mark is open, 1.651 is a fraction and 1,651 has no value.
  [[nodiscard]] std::optional<double> read_fraction(std::string_view cell);
  /// The same for a count. While the mark is open, 2.000 and 2,000 have no value.
  [[nodiscard]] std::optional<double> read_whole(std::string_view cell);

  [[nodiscard]] const notation_options& options() const { return options_; }
  /// Names the guesses, and the first cell that contradicts the decimal mark.
  [[nodiscard]] const std::vector<std::string>& notes() const { return notes_; }

 private:
  void decide_mark(const notation_sample& sample, char separator);
  void observe(std::string_view cell, std::optional<decimal_mark> shown);
  void note_guess(std::string_view cell);

  notation_options options_;
  std::optional<decimal_mark> mark_;
  std::string
      deciding_cell_;  // of the mark; empty if the option has decided, or once it is in a note
  std::optional<time_reader> sampled_dates_;
  std::optional<period> previous_date_;
  std::vector<std::string> notes_;
};

/// Whether a cell has several marks, all of one kind. A spreadsheet that expects the other decimal mark
/// takes 4.364000 for a whole number, and saves it as 4.364.000.
[[nodiscard]] bool may_be_regrouped_fraction(std::string_view cell);

/// Returns the seconds since 1970 of a plain number. With `days`, 45356.5 is noon of 2024-03-05.
[[nodiscard]] std::optional<double> seconds_of_count(double count, time_unit unit);

}  // namespace troupe::tables
