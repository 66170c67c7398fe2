#pragma once

#include <memory>

#include "messages/discovery/store_io.hpp"
#include "runtime/discovery/cache/redis_client.hpp"

namespace troupe::cache {

/// Returns a `store_io` for a real Redis server. It executes the actions of a `redis_client` with the
/// reader and writer of hiredis on a thread of its own, which waits in poll(), so callers never block.
///
/// The connection is not encrypted: use it on loopback and private networks only.
[[nodiscard]] std::unique_ptr<store_io> make_redis_io(redis_options options);

}  // namespace troupe::cache
