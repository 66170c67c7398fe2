#pragma once

#include <cstdint>

namespace troupe {

/// Where a worker runs. `none` means that the child is not a worker; routers ignore it.
enum class placement : std::uint8_t { none, pool, detached };

}  // namespace troupe
