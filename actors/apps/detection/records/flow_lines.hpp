#pragma once

#include "actors/apps/detection/records/flow_columns.hpp"

namespace troupe::detection {

/// Returns the offset of the first CR or LF, or else the size of the text.
[[nodiscard]] std::size_t find_line_end(std::string_view text);
/// Removes the first line with its LF, CR or both from `text`, and returns the line.
std::string_view take_flow_line(std::string_view& text);

/// Reads the lines of any log or table of flows.
class flow_lines {
 public:
  flow_lines() = default;
  explicit flow_lines(time_zone zone, tables::notation_options notation = {}) : zone_(zone) {
    log_.values() = logged_values(notation);
  }

  /// Takes the first bytes of a file, since no single line shows that a document of JSON comes from CloudWatch.
  void expect(std::string_view head);
  /// Lets the first bytes of a file decide how its dates and fractions are written. `notes` has the guesses.
  void sample(std::string_view head);
  /// A line without its line break. An error leaves the reader usable for the next.
  [[nodiscard]] result<flow_log::line_kind> read(std::string_view line, const sensed_sink& sink);
  /// Of the latest line, if it was a record.
  [[nodiscard]] const other_fields& others() const { return others_; }
  [[nodiscard]] std::vector<std::string> notes() const { return log_.values().notes(); }

 private:
  void begin_cloudwatch();
  [[nodiscard]] result<flow_log::line_kind> read_cloudwatch(std::string_view line,
                                                            const sensed_sink& sink);

  time_zone zone_;
  flow_log log_;
  flow_columns table_;
  other_fields others_;
  bool is_cloudwatch_ = false;
  bool is_log_ = false;  // Zeek or Suricata has written a line, so others may quote anything.
};

}  // namespace troupe::detection
