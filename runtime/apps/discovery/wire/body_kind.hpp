#pragma once

#include <cctype>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::wire {

enum class body_kind : std::uint8_t { json, protobuf, capture };

[[nodiscard]] inline std::string media_type(std::string_view content_type) {
  std::string out;
  for (const char c : content_type.substr(0, content_type.find(';'))) {
    if (c != ' ' && c != '\t')
      out += static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  }
  return out;
}

/// Returns `nullopt` if a request for discovery cannot have this Content-Type.
[[nodiscard]] inline std::optional<body_kind> body_kind_of(std::string_view content_type) {
  const auto type = media_type(content_type);
  if (type == "application/json") return body_kind::json;
  if (type == "application/x-protobuf" || type == "application/protobuf")
    return body_kind::protobuf;
  if (type == "application/vnd.tcpdump.pcap" || type == "application/octet-stream")
    return body_kind::capture;
  return std::nullopt;
}

}  // namespace troupe::wire
