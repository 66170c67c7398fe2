// Which endpoint of a flow asks, and which responds.
#pragma once

#include "actors/apps/detection/base/flow_record.hpp"

namespace troupe::detection {

inline constexpr std::uint16_t min_unreserved_port = 1024;
inline constexpr std::uint16_t min_ephemeral_port = 32'768;
inline constexpr std::uint16_t dns_port = 53;
/// Times are limited to the year 2116, so that sums of them cannot overflow.
inline constexpr traffic_time max_traffic_time{std::int64_t{1} << 62};

[[nodiscard]] inline float in_seconds(traffic_time span) {
  return static_cast<float>(static_cast<double>(span.count()) * 1e-9);
}

[[nodiscard]] inline bool is_icmp_flow(const flow_key& key) {
  return key.transport == ip_icmp || key.transport == ip_icmp6;
}

[[nodiscard]] inline bool is_echo_request(const flow_key& key) {
  return is_icmp_flow(key) && key.source_port == (key.transport == ip_icmp ? 8 : 128);
}

[[nodiscard]] inline flow_key opposite_of(const flow_key& key) {
  return {key.target, key.source, key.target_port, key.source_port, key.transport};
}

/// Returns the type that responds to the ICMP type in `source_port`, or that it responds to.
[[nodiscard]] inline std::optional<std::uint16_t> icmp_counterpart(const flow_key& key) {
  using type_list = std::span<const std::uint16_t>;
  static constexpr std::array<std::uint16_t, 10> of_v4{8, 0, 13, 14, 15, 16, 10, 9, 17, 18};
  static constexpr std::array<std::uint16_t, 12> of_v6{128, 129, 130, 131, 133, 134,
                                                       135, 136, 139, 140, 144, 145};
  const type_list types = key.transport == ip_icmp ? type_list(of_v4) : type_list(of_v6);
  for (std::size_t i = 0; i < types.size(); ++i)
    if (types[i] == key.source_port) return types[i ^ 1U];
  return std::nullopt;
}

/// Whether the ports, or the ICMP type, say that the source responds rather than asks.
[[nodiscard]] inline bool looks_like_response(const flow_key& key) {
  const std::uint16_t port = key.source_port;
  if (is_icmp_flow(key)) return port != 8 && port != 13 && port != 17 && port != 128;
  return (port < min_unreserved_port && key.target_port >= min_unreserved_port) ||
         (port < min_ephemeral_port && key.target_port >= min_ephemeral_port);
}

}  // namespace troupe::detection
