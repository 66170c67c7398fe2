// The compressed bodies of HTTP requests (RFC 9110, section 8.4).
#pragma once

#include <troupe/result.hpp>

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::codecs {

[[nodiscard]] bool can_inflate(std::string_view encoding);

/// Undoes the Content-Encoding gzip or deflate. Returns `too_large` as soon as the result has more than
/// `max_bytes`, and `bad_input` for another encoding, or unless the body is exactly one intact stream.
[[nodiscard]] result<std::string> inflate_body(std::string_view encoding, std::string_view body,
                                               std::uint64_t max_bytes);

}  // namespace troupe::codecs
