#include "messages/codecs/content_encoding.hpp"

#include <troupe/support/text.hpp>

#include "messages/codecs/deflate.hpp"

namespace troupe::codecs {

bool can_inflate(std::string_view encoding) {
  return equal_ignoring_case(encoding, "gzip") || equal_ignoring_case(encoding, "x-gzip") ||
         equal_ignoring_case(encoding, "deflate");
}

result<std::string> inflate_body(std::string_view encoding, std::string_view body,
                                 std::uint64_t max_bytes) {
  const bool is_gzip = !equal_ignoring_case(encoding, "deflate");
  if (!can_inflate(encoding))
    return error{errc::bad_input, "Content-Encoding: expected gzip, deflate or identity"};
  inflated plain = inflate(body, is_gzip ? deflate_format::gzip : deflate_format::zlib, max_bytes);
  if (plain.status == inflate_status::too_large) {
    return error{errc::too_large,
                 concat({"the body inflates to more than ", std::to_string(max_bytes),
                         " bytes (http.body_limit_bytes)"})};
  }
  if (plain.status == inflate_status::complete && plain.consumed_bytes == body.size())
    return std::move(plain.bytes);
  return error{errc::bad_input,
               concat({"the body is not one intact stream of ", is_gzip ? "gzip" : "zlib"})};
}

}  // namespace troupe::codecs
