#pragma once

#include <troupe/result.hpp>

#include <vector>

#include "actors/apps/detection/records/log_fields.hpp"
#include "messages/tables/zeek_table.hpp"

namespace troupe::detection {

/// Reads the lines of Zeek's logs, with tabs or as JSON, and of Suricata's EVE log, also as Elastic, Splunk and
/// syslog wrap them.
class flow_log {
 public:
  static constexpr std::size_t max_line_bytes = 1U << 20U;

  enum class line_kind : std::uint8_t { record, header, other_event };

  /// Returns "Zeek log" or "Suricata EVE" if the first bytes are those of such a log, or else nothing.
  [[nodiscard]] static std::string_view sniff(std::string_view head);

  /// A line without its line break. An error leaves the reader usable for the next.
  [[nodiscard]] result<line_kind> read_line(std::string_view line, const record_sink& sink,
                                            other_fields& others);
  [[nodiscard]] logged_values& values() { return fields_.reader(); }
  [[nodiscard]] const logged_values& values() const { return fields_.reader(); }
  /// Whether a spreadsheet has saved the log.
  [[nodiscard]] bool is_saved() const { return table_.is_saved(); }

 private:
  [[nodiscard]] result<line_kind> read_content(std::string_view line, const record_sink& sink,
                                               other_fields& others, bool is_unwrapped);
  /// Returns whether the line is no record.
  [[nodiscard]] bool read_header(std::string_view line);
  [[nodiscard]] error read_columns(std::string_view line, other_fields& others);

  tables::zeek_table table_;
  std::vector<std::optional<std::size_t>> columns_;  // indices of fields
  bool has_content_columns_ = false;                 // those in which an absent value is a fact
  log_fields fields_;
};

}  // namespace troupe::detection
