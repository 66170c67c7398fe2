#pragma once

#include "actors/apps/discovery/ingest/logs/line_cells.hpp"

namespace troupe::logs {

/// What the columns of a log are.
struct column_layout {
  std::vector<column_role> roles = {};
  cell_form form = cell_form::padded;
  char separator = 0;         // of the cells below a heading
  double time_unit = 0;       // in seconds; 0 if nothing tells it
  bool is_can = false;        // Otherwise an identifier names a flow.
  bool has_wide_ids = false;  // One digit is no identifier.
  bool has_prefix = false;    // A stamp or a word stands before the numbers.
  bool has_columns =
      false;  // There is more than a stamp and bytes, and the bytes are known for sure.
  bool has_single_bytes = false;  // The lines do not show where messages end.
  std::vector<bad_line> doubts = {};
};

/// Decides from all lines of the sample together. Returns `nullopt` unless several have bytes in the same
/// column.
[[nodiscard]] std::optional<column_layout> find_columns(sample_lines sample,
                                                        const parser_options& options);

/// Returns "--columns" with these roles.
[[nodiscard]] std::string columns_option(std::span<const column_role> roles);

}  // namespace troupe::logs
