#pragma once

#include <memory>

#include "runtime/grpc/server/http2_session.hpp"

namespace troupe::http {

/// Returns a session that is made of nghttp2. The listener must outlive it.
[[nodiscard]] std::unique_ptr<http2_session> make_nghttp2_server(http2_session::listener& events);

}  // namespace troupe::http
