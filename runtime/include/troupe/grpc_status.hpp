#pragma once

#include <troupe/error.hpp>

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe {

/// The status codes of gRPC, with their numbers on the wire.
enum class grpc_code : std::uint8_t {
  ok = 0,
  cancelled = 1,
  unknown = 2,
  invalid_argument = 3,
  deadline_exceeded = 4,
  not_found = 5,
  already_exists = 6,
  permission_denied = 7,
  resource_exhausted = 8,
  failed_precondition = 9,
  aborted = 10,
  out_of_range = 11,
  unimplemented = 12,
  internal = 13,
  unavailable = 14,
  data_loss = 15,
  unauthenticated = 16
};

/// How a call has ended.
struct grpc_status {
  grpc_code code = grpc_code::ok;
  std::string message = {};  // UTF-8; a server sends the first 2 KiB

  friend bool operator==(const grpc_status&, const grpc_status&) = default;
};

/// The name that gRPC's tools print, such as "NOT_FOUND".
[[nodiscard]] std::string_view to_string(grpc_code code) noexcept;

/// Returns the code that tells a client how to react to this error.
[[nodiscard]] grpc_code grpc_code_of(errc code) noexcept;

}  // namespace troupe
