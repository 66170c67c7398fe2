#pragma once

#include <cstdint>
#include <string_view>

#include <troupe/error.hpp>

namespace google::protobuf {
class Descriptor;  // NOLINT(readability-identifier-naming): Protobuf names it
}

namespace troupe {

/// What binary Protobuf from outside of the process may cost. A limit of its size is not enough: an empty
/// message takes two bytes of it and about a hundred of memory, and a packed number one byte and eight.
struct protobuf_limits {
  std::uint32_t max_depth = 100;                 // what Protobuf's own parser accepts
  std::uint64_t max_fields = 1U << 22U;          // of all messages together, known or not
  std::uint64_t max_packed_numbers = 1U << 24U;  // varints; those of a fixed size do not grow
};

/// Call this before a message of `type` is parsed, with less than 2 GiB. Returns `errc::too_large` for too
/// many fields or numbers, and `errc::bad_input` for too many levels or a broken encoding. It reads each
/// byte at most once, and builds no message.
[[nodiscard]] error check_protobuf_limits(std::string_view bytes,
                                          const google::protobuf::Descriptor& type,
                                          const protobuf_limits& limits = {});

}  // namespace troupe
