#pragma once

#include <troupe/personal_data.hpp>

namespace troupe::detail {

/// The caches of discovery. An answer has values of the traffic in many forms, so an erasure empties them.
[[nodiscard]] std::vector<data_declaration> cache_declarations();

}  // namespace troupe::detail
