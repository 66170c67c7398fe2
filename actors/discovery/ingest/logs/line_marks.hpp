#pragma once

#include <array>
#include <map>

#include "actors/discovery/ingest/logs/log_parser.hpp"

namespace troupe::logs {

/// Reads the time stamps of a log. Times without a zone count as UTC, and times without a date go on after
/// midnight.
class time_reader {
 public:
  /// Removes the time stamp from the line and returns it in seconds.
  std::optional<double> take(std::string& line);

 private:
  std::string previous_date_;
  double previous_seconds_ = 0;
  double day_offset_ = 0;
};

/// Reads the marks of direction in a log: words such as Tx and Rx, arrows, or "sender -> receiver". What the
/// author of the log sends goes to the server. Of two named parties, the first sender is the client.
class direction_reader {
 public:
  /// Chooses the kind of mark that shows both directions most often in these texts.
  explicit direction_reader(sample_lines texts);

  /// Sets the direction and the flow of the record, if the text has a mark.
  void read(std::string_view text, log_record& record);
  /// Returns the first marks that were read, such as "Tx/Rx".
  [[nodiscard]] std::string description() const;

 private:
  std::size_t kind_ = 0;
  bool names_parties_ = false;
  std::map<std::string, std::string> client_by_flow_;
  std::array<std::string, 2> first_marks_;
};

}  // namespace troupe::logs
