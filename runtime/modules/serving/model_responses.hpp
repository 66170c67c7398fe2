#pragma once

#include <troupe/http_streaming.hpp>
#include <troupe/payload.hpp>

// From what a model answers to HTTP. docs/reference/worker-protocol.md says how a payload carries a status and headers.

namespace troupe::serving {

inline constexpr const char* json_type = "application/json";
inline constexpr const char* bytes_type = "application/octet-stream";
inline constexpr const char* message_type = "application/x-protobuf";

/// `outcome` is a payload or an error. With `as_message`, the body is the whole payload in Protobuf.
[[nodiscard]] http_response response_of(const detail::any_result& outcome, bool as_message,
                                        const call_receipt& receipt);

/// The same for a call that may have chunks.
[[nodiscard]] detail::chunk_format chunk_format_of(bool as_message,
                                                   std::shared_ptr<call_receipt> receipt);

}  // namespace troupe::serving
