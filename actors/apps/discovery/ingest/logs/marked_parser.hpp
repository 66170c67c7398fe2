#pragma once

#include "actors/apps/discovery/ingest/logs/line_marks.hpp"

namespace troupe::logs {

/// The base of parsers whose lines have their time and direction in the text around their bytes.
class marked_parser : public log_parser {
 protected:
  /// `marks` are the results of `direction_text` for a sample.
  marked_parser(std::string form, sample_lines marks) : directions_(marks) {
    output_.form = std::move(form);
  }

  /// Returns a record without bytes for a line whose data is `data`, which must be a part of it.
  log_record record_for(std::string_view line, std::string_view data, std::uint64_t number) {
    const std::string_view before = text_before(line, data);
    const std::string_view after = line.substr(before.size() + data.size());
    std::string marks(before);
    log_record record{
        .line = number, .seconds = times_.take(marks), .wording = wording_of(before, after)};
    output_.lacks_time_zone = times_.lacks_zone();
    stamp_ = removed_part(before, marks);
    directions_.read(direction_text(marks, after), record);
    output_.directions_from = directions_.description();
    return record;
  }

  /// Makes the line of the latest `record_for` the example, if there is none yet.
  void explain(std::string_view line, std::string_view data_role, const log_record& record) {
    output_.explain(line, record, {{"time", stamp_}}, data_role);
  }

 private:
  direction_reader directions_;
  time_reader times_;
  std::string stamp_;
};

}  // namespace troupe::logs
