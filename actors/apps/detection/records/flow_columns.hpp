#pragma once

#include "actors/apps/detection/records/flow_log.hpp"
#include "actors/apps/detection/records/sensed_flow.hpp"
#include "actors/apps/detection/records/time_zone.hpp"

namespace troupe::detection {

/// Reads the tables of nfdump, Argus and AWS VPC by the names of their columns.
class flow_columns {
 public:
  enum class column : std::uint8_t {
    start,
    end,
    duration,
    source,
    target,
    packet_source,
    packet_target,
    source_port,
    target_port,
    transport,
    flags,
    state,
    packets,
    bytes,
    back_packets,
    back_bytes,
    total_packets,
    total_bytes,
    action,
    status,
    exporter,
    other
  };
  static constexpr std::size_t column_count = static_cast<std::size_t>(column::other) + 1;

  /// Returns the name of the table that has its header among these first lines, or nothing.
  [[nodiscard]] static std::string_view sniff(std::string_view head);

  /// Returns whether the line names the columns. The default records of AWS imply theirs, and give false.
  bool read_header(std::string_view line);
  [[nodiscard]] bool has_header() const noexcept { return !columns_.empty(); }
  [[nodiscard]] char separator() const noexcept { return separator_; }
  /// `zone` is that of the dates that name none.
  [[nodiscard]] result<flow_log::line_kind> read_row(std::string_view line, const time_zone& zone,
                                                     logged_values& values, const sensed_sink& sink,
                                                     other_fields& others);
  [[nodiscard]] static flow_columns of_default_vpc();

 private:
  class row;

  std::vector<column> columns_;
  std::vector<std::string> headings_;
  std::array<std::string, column_count> names_;  // as they are written; empty if absent
  std::string start_name_;                       // in lower case; it tells the three programs apart
  char separator_ = ',';
  bool is_in_summary_ = false;
  std::optional<bool> has_days_;  // by its first row
};

}  // namespace troupe::detection
