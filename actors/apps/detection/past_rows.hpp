// Signs as rows of the stored past, and the check of all rows before they are restored.
#pragma once

#include "actors/apps/detection/network/network_past.hpp"
#include "actors/apps/detection/story.hpp"

namespace troupe::detection {

/// The row is named by a hash of its content, so a sign that has changed is another row.
[[nodiscard]] past_row row_of_sign(sign kept);
/// The `service` of a sign with this host, peer and facts.
[[nodiscard]] std::string sign_name(const past_row& row);
/// Returns `nullopt` for a damaged row.
[[nodiscard]] std::optional<sign> sign_of_row(const past_row& row);
[[nodiscard]] inline bool is_sign_row(const past_row& row) {
  return row.service.starts_with(past_row::sign_prefix);
}

/// Removes the rows that are damaged or of a later format, and returns their number.
[[nodiscard]] std::size_t drop_unreadable(network_past& past);

}  // namespace troupe::detection
