#pragma once

#include <troupe/cache/redis_io.hpp>
#include <troupe/result.hpp>

#include "runtime/net/tls_stream.hpp"

namespace troupe::cache {

[[nodiscard]] result<net::tls_context> read_tls_files(const redis_tls& tls);

/// Throws std::runtime_error if the password would leave this machine without TLS, or if files are named without it.
void require_safe_way(const redis_options& connection);

}  // namespace troupe::cache
