#include "runtime/telemetry/json_text.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cstdint>

namespace troupe::telemetry {
namespace {

void append_ascii(std::string& out, char c) {
  switch (c) {
    case '"': out += "\\\""; return;
    case '\\': out += "\\\\"; return;
    case '\n': out += "\\n"; return;
    case '\r': out += "\\r"; return;
    case '\t': out += "\\t"; return;
    default: break;
  }
  if (!is_control(c)) {
    out += c;
    return;
  }
  out += "\\u00";
  append_hex(out, static_cast<std::uint8_t>(c));
}

}  // namespace

void append_json(std::string& out, std::string_view text) {
  out += '"';
  for (std::size_t offset = 0; offset < text.size();) {
    const auto size = utf8_size(text, offset);
    if (size == 1) {
      append_ascii(out, text[offset]);
    } else if (size == 0) {
      out += "\xef\xbf\xbd";
    } else {
      out += text.substr(offset, size);
    }
    offset += std::max<std::size_t>(size, 1);
  }
  out += '"';
}

}  // namespace troupe::telemetry
