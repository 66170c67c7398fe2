#pragma once

#include <functional>
#include <optional>
#include <string_view>

#include "actors/apps/packets/address.hpp"

namespace troupe::detection {

using ingest::byte_view;
/// Detection keeps only IP addresses: those of `parse`, `from_bytes` and `ip_host`.
using ingest::address;

/// A range of addresses: "10.0.0.0/8", "2001:db8::/32", or a single address.
struct network {
  address base;
  unsigned prefix_bits = 128;  // of the 16 bytes

  [[nodiscard]] static std::optional<network> parse(std::string_view text);
  [[nodiscard]] bool contains(const address& host) const noexcept;
};

/// No host, one host, or all.
struct host_filter {
  std::optional<address> host = {};
  bool is_everyone = false;
  /// Recognizes a host whose address is not known. A `host_table` has no addresses to ask it about.
  std::function<bool(const address&)> matches = {};

  [[nodiscard]] bool has_either(const address& first, const address& second) const {
    if (matches) return matches(first) || matches(second);
    return is_everyone || host == first || host == second;
  }
};

}  // namespace troupe::detection
