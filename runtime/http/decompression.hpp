#pragma once

#include "runtime/http/server_context.hpp"

namespace troupe::http {

/// Whether the Content-Encoding of a body names a compression. Some clients put their charset there.
[[nodiscard]] bool is_compressed(const http_request& request);

/// Returns a route for one request. If `route` asks for that, it inflates the body within `http.body_limit_bytes`, on
/// a thread of the executor. Then it runs the handler. The request's slot has counted only the compressed bytes, so
/// the inflated ones count against a quarter of `http.buffer_bytes` for as long as the result lives. A body that
/// is plain despite its header is passed on unchanged.
[[nodiscard]] route_ptr with_decompression(const route_ptr& route, const server_context& server);

}  // namespace troupe::http
