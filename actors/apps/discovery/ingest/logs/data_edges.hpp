#pragma once

#include "actors/apps/discovery/ingest/logs/data_columns.hpp"

// A length, a counter or a reading beside the bytes may look like one more byte.

namespace troupe::logs {

struct data_edges {
  std::vector<column_role> trailing;      // the columns behind the bytes
  bool doubts_first = false;              // The first byte may be a column.
  bool doubts_last = false;               // The last byte may be one.
  std::optional<column_facts> left_over;  // The column behind the bytes may be one of them.
};

/// Takes the columns that are evidently no bytes away from both ends of the data.
[[nodiscard]] data_edges trim_edges(data_columns& data);

/// Returns a line such as "55 AA 23 apples", in which the last byte may belong to the words.
[[nodiscard]] std::optional<std::uint64_t> line_with_doubtful_remark(const data_columns& data);

/// Whether the cells of a column beside the data could be bytes of the message.
[[nodiscard]] bool may_be_bytes(const column_facts& column, const data_columns& data);

/// Whether all messages fit into frames of CAN or CAN FD.
[[nodiscard]] bool has_can_sizes(const data_columns& data);

[[nodiscard]] bool names_length(const column_facts& column);
[[nodiscard]] bool names_id(const column_facts& column);

/// Whether the first number of a line is a stamp, or has a word before it.
[[nodiscard]] bool has_prefix(const line_cell& first_number);

}  // namespace troupe::logs
