#pragma once

#include "actors/detection/base/address.hpp"
#include "actors/packets/ip_layer.hpp"

namespace troupe::detection {

/// Converts a host of a decoded packet. One that has no IP address, as on a bus, becomes "::".
[[nodiscard]] inline address host_address(const ingest::address& host) {
  const bool is_ip = !host.is_name && (host.size == 4 || host.size == 16);
  return is_ip ? address::from_bytes(byte_view(host.bytes).first(host.size)) : address{};
}

}  // namespace troupe::detection
