#pragma once

#include <functional>

#include "runtime/apps/discovery/wire/discover_body.hpp"

namespace troupe::wire {

/// Like `decode_body`, but ends with `deadline_exceeded` once `is_late` returns true. It is called
/// between blocks of JSON, the first of which has 64 KiB. The other forms are read at once.
[[nodiscard]] result<discover_body> decode_body_in_time(std::string_view content_type,
                                                        std::string_view body,
                                                        const body_limits& limits,
                                                        const std::function<bool()>& is_late);

}  // namespace troupe::wire
