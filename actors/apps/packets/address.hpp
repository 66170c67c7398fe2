#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "actors/files/bytes.hpp"

namespace troupe::ingest {

/// An IPv4, IPv6 or link-layer address, or the name of a party that has none, such as "host". The default is "::".
struct address {
  enum class kind : std::uint8_t {
    ip,  // IPv4 has its mapped form (::ffff:a.b.c.d), so that ranges and order are those of IPv6.
    ipv4_in_ipv6,  // An IPv6 header had the mapped form.
    link,          // Without bytes, it stands for no address.
    name
  };

  std::array<std::uint8_t, 16> bytes{};
  kind form = kind::ip;
  std::uint8_t used_bytes = 0;  // the first ones, of a link-layer address or a name

  /// An IP address. `raw` has 4 or 16 bytes in network order.
  [[nodiscard]] static address from_bytes(byte_view raw) noexcept;
  /// Reads an IP address.
  [[nodiscard]] static std::optional<address> parse(std::string_view text);

  [[nodiscard]] bool is_ip() const noexcept { return form <= kind::ipv4_in_ipv6; }
  [[nodiscard]] bool is_v4() const noexcept;
  /// Whether it is an IP multicast address or the limited broadcast, from which no response comes.
  [[nodiscard]] bool is_group() const noexcept;
  /// The host at the IP layer, however a header has written it. One without such an address, as on a bus, is "::".
  [[nodiscard]] address ip_host() const noexcept { return is_ip() ? address{bytes} : address{}; }
  /// Its bytes as a packet has them: 4 for IPv4, and 16 for IPv6.
  [[nodiscard]] byte_view raw() const noexcept;
  /// Returns "192.0.2.1", "2001:db8::1", "00:11:22:33:44:55" or the name. IPv6 follows RFC 5952.
  [[nodiscard]] std::string text() const;

  friend auto operator<=>(const address&, const address&) = default;
};

inline constexpr address no_address{.form = address::kind::link};

/// The address in a header: 4 or 16 bytes are one of IP, and any others one of the link layer.
[[nodiscard]] address make_address(byte_view bytes) noexcept;
/// Keeps the first 16 bytes of the name.
[[nodiscard]] address named_address(std::string_view name) noexcept;

/// Returns "192.0.2.1:53" or "[2001:db8::1]:53". Other addresses have no port.
[[nodiscard]] std::string to_text(const address& host, std::uint16_t port);

}  // namespace troupe::ingest
