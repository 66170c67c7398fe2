#pragma once

#include <vector>

#include <troupe/discovery/traffic.hpp>

namespace troupe::chaos {

/// Generates `count` small traffic groups of an invented protocol (type, length, number, text).
/// Each has a different number of messages, so that an answer about the wrong group is noticed.
[[nodiscard]] std::vector<traffic_group_ptr> make_contents(std::size_t count, std::uint64_t seed);

}  // namespace troupe::chaos
