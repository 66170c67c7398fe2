#pragma once

#include <map>

#include "actors/apps/detection/records/time_zone.hpp"
#include "messages/tables/record_notation.hpp"

namespace troupe::detection {

/// Reads the times and numbers of one input of flows: quickly as sensors write them, and otherwise as a
/// spreadsheet has saved them.
class logged_values {
 public:
  /// What a time must be, for an error.
  static constexpr std::string_view time_forms =
      "seconds since 1970, or a date with a time; --date-order says which day 3/5/2024 is, "
      "and --time-unit what a number counts";
  /// The same for an interval that could not be read.
  [[nodiscard]] static std::string_view interval_forms(std::string_view text);

  explicit logged_values(tables::notation_options options = {}) : notation_(options) {}

  /// From now on, it keeps the cells that it is asked to read. That is for a trial on the first records.
  void begin_sample() { is_sampling_ = true; }
  /// Decides by the cells that `trial` has kept how dates and numbers are written.
  void decide_by(const logged_values& trial, char separator);

  /// Reads seconds or milliseconds since 1970, a number in the unit of the options, or a date with a time.
  /// `zone` holds if it names none.
  [[nodiscard]] std::optional<traffic_time> time(std::string_view text, const time_zone& zone);
  /// Reads a day number of a spreadsheet.
  [[nodiscard]] std::optional<traffic_time> day_number(std::string_view text,
                                                       const time_zone& zone);
  /// Reads seconds. An empty text is 0.
  [[nodiscard]] std::optional<traffic_time> interval(std::string_view text);
  [[nodiscard]] std::optional<double> fraction(std::string_view text);
  [[nodiscard]] std::optional<std::uint64_t> count(std::string_view text);
  [[nodiscard]] std::optional<std::uint16_t> word(std::string_view text);

  [[nodiscard]] const tables::notation_options& options() const { return notation_.options(); }
  /// What was guessed, and what the spreadsheet has lost.
  [[nodiscard]] std::vector<std::string> notes() const;

 private:
  [[nodiscard]] std::optional<double> seconds_of_saved_date(std::string_view text);
  void note_once(std::string_view remark, std::string_view cell);

  tables::record_notation notation_;
  bool is_sampling_ = false;
  tables::notation_sample sample_;
  std::map<std::string_view, std::string> first_cells_;  // by their remark
};

}  // namespace troupe::detection
