#pragma once

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <string>
#include <string_view>

namespace troupe::cluster {

/// The name of the lease under which a key is stored. A key may have any bytes, and that name is text.
[[nodiscard]] inline std::string lease_of(std::string_view service, std::string_view key) {
  std::string name = concat({service, ":"});
  for (const auto byte : as_bytes(key)) {
    if (is_printable(byte) && byte != '%') {
      name += static_cast<char>(byte);
    } else {
      append_hex(name += '%', byte);
    }
  }
  return name;
}

/// The reverse.
[[nodiscard]] inline std::string key_of(std::string_view service, std::string_view lease) {
  std::string key;
  for (auto offset = service.size() + 1; offset < lease.size(); ++offset) {
    if (lease[offset] != '%') {
      key += lease[offset];
      continue;
    }
    std::size_t error_offset = 0;
    key += from_hex(lease.substr(offset + 1, 2), error_offset).value_or("");
    offset += 2;
  }
  return key;
}

}  // namespace troupe::cluster
