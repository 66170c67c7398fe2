#pragma once

#include <string>
#include <string_view>

namespace troupe::http {

/// The SHA-256 hash in hexadecimal digits, as `sha256sum` prints it.
[[nodiscard]] std::string sha256_hex(std::string_view bytes);

}  // namespace troupe::http
