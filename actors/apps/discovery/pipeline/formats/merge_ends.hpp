#pragma once

#include <troupe/discovery/format.hpp>

namespace troupe::formats {

/// Combines the ends of two sets of messages into those of all messages.
[[nodiscard]] message_ends merge_ends(const message_ends& a, const message_ends& b);

}  // namespace troupe::formats
