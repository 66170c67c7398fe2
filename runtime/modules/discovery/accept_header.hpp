#pragma once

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

/// Returns the q-value that an Accept header gives to exactly this media range, if it names it.
[[nodiscard]] inline std::optional<double> quality_of(std::string_view accept,
                                                      std::string_view range) {
  while (!accept.empty()) {
    std::string_view item = take_header_part(accept, ',');
    if (!equal_ignoring_case(take_header_part(item, ';'), range)) continue;
    while (!item.empty()) {
      std::string_view parameter = take_header_part(item, ';');
      if (equal_ignoring_case(take_header_part(parameter, '='), "q"))
        return parse_number<double>(trimmed(parameter)).value_or(1);
    }
    return 1;
  }
  return std::nullopt;
}

/// Whether a client with this Accept header gets Protobuf instead of JSON. The most specific range
/// counts for each (RFC 9110, section 12.5.1). With equal values, Protobuf wins only if it is named.
[[nodiscard]] inline bool prefers_protobuf(std::string_view accept) {
  const double any =
      quality_of(accept, "application/*").value_or(quality_of(accept, "*/*").value_or(0));
  const double json = quality_of(accept, "application/json").value_or(any);
  std::optional<double> named;
  for (const std::string_view type :
       {"application/x-protobuf", "application/protobuf", "application/x-google-protobuf",
        "application/vnd.google.protobuf"}) {
    named = std::max(named, quality_of(accept, type));
  }
  return named ? *named > 0 && *named >= json : any > json;
}

}  // namespace troupe::detail
