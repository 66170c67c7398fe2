#pragma once

#include <troupe/support/media_ranges.hpp>

#include <algorithm>
#include <optional>
#include <string_view>

namespace troupe::detail {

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
