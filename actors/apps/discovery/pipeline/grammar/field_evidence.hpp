#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include <troupe/discovery/format.hpp>
#include "actors/apps/discovery/pipeline/grammar/scopes.hpp"

namespace troupe::grammar {

inline constexpr std::uint32_t ipv6_bytes = 16;

/// Whether the bytes begin with an IPv6 address of a form that other data hardly ever has: link-local,
/// multicast, made from a MAC address, or in 2001::/16 with a run of zeros or for documentation.
[[nodiscard]] bool begins_with_ipv6(bytes_view bytes);

/// Whether the values of a field, one scope each, are binary-coded decimal: all digits are at most 9,
/// and they cross from 9 to 10 so often that a binary number would have shown a digit above 9.
[[nodiscard]] bool is_bcd(std::span<const scope> values);

/// Whether the values, of 1 to 8 bytes, lie close to zero in two's complement, some of them below it.
[[nodiscard]] bool is_signed(std::span<const scope> values, byte_order order);

/// Returns the evidence that four bytes are an IPv4 address: they are addresses of their flow's
/// endpoints, or of the private networks 192.168.0.0/16 and 172.16.0.0/12 (RFC 1918).
[[nodiscard]] std::optional<std::string> ipv4_evidence(std::span<const scope> scopes,
                                                       const sample_list& samples,
                                                       std::uint32_t offset);

/// Returns the IPv4 address of an endpoint like "192.0.2.1:53", or 0 if it has none.
[[nodiscard]] std::uint32_t ipv4_of(const std::string& endpoint);

}  // namespace troupe::grammar
