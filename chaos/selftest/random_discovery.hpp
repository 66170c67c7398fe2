#pragma once

#include <troupe/rng.hpp>

#include "chaos/selftest/forwarding_model.hpp"

namespace troupe::chaos {

/// Chooses a request whose handler begins at `now`, and what happens to it. It varies those of the
/// settings that each request reads anew.
[[nodiscard]] planned_discovery random_discovery(rng& random, const options& settings,
                                                 time_point now);

/// Returns a pcap file with two UDP messages for each group. Another `variant` changes their payload.
[[nodiscard]] std::string udp_capture(std::uint32_t groups, std::uint32_t variant);

}  // namespace troupe::chaos
