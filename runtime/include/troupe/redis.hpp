#pragma once

#include <troupe/node.hpp>

// A program that includes this header links the target troupe::redis.

namespace troupe {

/// Lets the caches of services use the Redis server of `cache.redis_address` and `cache.redis_port`:
///
///   troupe::node node(settings, {troupe::redis_module()});
///   node.add<pricing>("pricing", {.cache = {.time_to_live = 1min, .tier = troupe::cache_tier::hybrid}});
///
/// Each such service gets a connection and a thread. In a simulation, memory stands in for Redis.
[[nodiscard]] module_definition redis_module();

}  // namespace troupe
