#pragma once

// Reads the header Accept (RFC 9110, section 12.5.1).

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <optional>
#include <string_view>

namespace troupe::detail {

/// Removes the first part of a list, and returns it. Separators between quotes do not count.
[[nodiscard]] inline std::string_view take_header_part(std::string_view& list, char separator) {
  std::size_t end = 0;
  for (bool is_quoted = false; end < list.size() && (is_quoted || list[end] != separator); ++end) {
    if (list[end] == '"') is_quoted = !is_quoted;
    if (is_quoted && list[end] == '\\') ++end;
  }
  const std::string_view part = trimmed(list.substr(0, end));
  list.remove_prefix(std::min(list.size(), end + 1));
  return part;
}

/// Returns the q-value that an Accept header gives to exactly this media range, if it names it. If it
/// names several versions of it, the highest value counts.
[[nodiscard]] inline std::optional<double> quality_of(std::string_view accept,
                                                      std::string_view range) {
  std::optional<double> highest;
  while (!accept.empty()) {
    std::string_view item = take_header_part(accept, ',');
    if (!equal_ignoring_case(take_header_part(item, ';'), range)) continue;
    double quality = 1;
    while (!item.empty()) {
      std::string_view parameter = take_header_part(item, ';');
      if (equal_ignoring_case(take_header_part(parameter, '='), "q"))
        quality = parse_number<double>(trimmed(parameter)).value_or(1);
    }
    highest = std::max(highest.value_or(quality), quality);
  }
  return highest;
}

}  // namespace troupe::detail
