#pragma once

#include <troupe/ids.hpp>

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace troupe::chaos {

/// The scenarios of a cluster. docs/design/cluster-design.md says what each does and what must follow.
inline constexpr std::array cluster_scenarios{
    "kill",        "pause",        "partition",  "one-way", "isolate", "restart", "broken-link",
    "bad-network", "store-outage", "slow-store", "planned", "resets",  "storm",   "lost-store"};

struct rounds_report {
  std::vector<std::string> violations;
  std::vector<std::string> log;
  std::map<std::string, std::vector<duration>> times;  // by what was waited for
  std::uint64_t calls = 0;
  std::uint64_t accepted_writes = 0;
  std::uint64_t fenced_writes = 0;
  std::uint64_t events = 0;
};

/// Starts 3 to 7 members under load, and plays rounds that are chosen at random from `scenarios`. It stops
/// after the first round with a violation.
[[nodiscard]] rounds_report play_rounds(std::uint64_t seed, int rounds,
                                        const std::vector<std::string>& scenarios);

}  // namespace troupe::chaos
