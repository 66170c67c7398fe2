#pragma once

#include <algorithm>
#include <vector>

#include "actors/apps/detection/base/address.hpp"

namespace troupe::detection {

/// What the Internet does not route: RFC 1918, 6598, 3927 and 4193, the links of IPv6, and loopback.
[[nodiscard]] inline const std::vector<network>& private_networks() {
  static const std::vector<network> ranges = [] {
    std::vector<network> out;
    for (const char* text : {"10.0.0.0/8", "192.168.0.0/16", "172.16.0.0/12", "100.64.0.0/10",
                             "169.254.0.0/16", "127.0.0.0/8", "fc00::/7", "fe80::/10", "::1"})
      if (const std::optional<network> range = network::parse(text)) out.push_back(*range);
    return out;
  }();
  return ranges;
}

[[nodiscard]] inline bool is_private_address(const address& host) {
  return std::ranges::any_of(private_networks(),
                             [&](const network& range) { return range.contains(host); });
}

}  // namespace troupe::detection
