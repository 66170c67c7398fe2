#pragma once

#include <cstdint>
#include <limits>
#include <string>
#include <vector>

#include <troupe/discovery/format.hpp>
#include <troupe/discovery/traffic.hpp>

// What `troupe checksum` and the report of `troupe discover` say of a checksum.

namespace troupe::cli {

/// One rule, and how it fares in the messages that have it.
struct checksum_tally {
  const field* source = nullptr;  // in the format
  std::string position = {};
  std::string example = {};
  std::size_t right = 0;
  std::vector<std::uint64_t> wrong = {};  // lines or packets
};

/// Checks every message of the group. The format must outlive the result.
[[nodiscard]] std::vector<checksum_tally> tally_checksums(const traffic_group& group,
                                                          const format& inferred);

/// Returns the rule and some lines about it, which are wrapped at `width` columns.
[[nodiscard]] std::string tally_text(const checksum_tally& tally, const traffic_group& group,
                                     const format& inferred,
                                     std::size_t width = std::numeric_limits<std::size_t>::max());

}  // namespace troupe::cli
