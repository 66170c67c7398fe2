#pragma once

#include <cstdint>

namespace troupe::discovery {

/// Identifies an open request of one coordinator. Unlike the `request_id`, which the caller
/// chooses, a key is never used twice.
using request_key = std::uint64_t;

}  // namespace troupe::discovery
