#pragma once

#include <functional>
#include <set>

#include "messages/tables/record_notation.hpp"

namespace troupe::learning {

/// Reads the dates and the numbers in quotes of one file of findings. The cells with one reading decide those
/// with two, such as 3/5/2024 and 2,000. If there are none, or they disagree, such a cell has no value. Only
/// a point needs no proof, since it is the decimal mark of JSON.
class file_notation {
 public:
  /// Passes all cells of the file to its argument.
  using file_reader = std::function<void(file_notation&)>;

  /// `read_ahead` is called at most once, at the first cell with two readings. If it passes none, as for a
  /// pipe, the cells up to the present one decide.
  file_notation(std::optional<tables::date_order> order, file_reader read_ahead)
      : order_(order), read_ahead_(std::move(read_ahead)) {}

  /// Returns the seconds since 1970.
  [[nodiscard]] std::optional<double> date(std::string_view cell);
  [[nodiscard]] std::optional<double> fraction(std::string_view cell);
  [[nodiscard]] std::optional<double> count(std::string_view cell);

  /// Keeps the first note on how a time was read.
  void note_time(std::string_view cell, std::string_view remark);
  [[nodiscard]] const std::string& note() const { return note_; }

 private:
  [[nodiscard]] std::optional<double> choose(std::string_view cell,
                                             const tables::number_readings& number);
  void read_ahead_once();

  std::optional<tables::date_order> order_;
  file_reader read_ahead_;
  bool is_trial_ = false;  // It only gathers what the cells show, so any reading will do.
  std::set<tables::date_order> shown_orders_;
  std::set<tables::decimal_mark> shown_marks_;
  std::string note_;
};

}  // namespace troupe::learning
