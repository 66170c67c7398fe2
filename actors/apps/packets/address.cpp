#include "actors/apps/packets/address.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <arpa/inet.h>

#include <algorithm>

namespace troupe::ingest {
namespace {

constexpr std::array<std::uint8_t, 12> mapped_prefix{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};

address other_address(address::kind form, byte_view bytes) noexcept {
  address host{.form = form};
  host.used_bytes = static_cast<std::uint8_t>(std::min(bytes.size(), host.bytes.size()));
  std::copy_n(bytes.begin(), host.used_bytes, host.bytes.begin());
  return host;
}

}  // namespace

address address::from_bytes(byte_view raw) noexcept {
  address host;
  if (raw.size() == 4) {
    std::ranges::copy(mapped_prefix, host.bytes.begin());
    std::copy_n(raw.begin(), 4, host.bytes.begin() + mapped_prefix.size());
  } else {
    std::copy_n(raw.begin(), std::min(raw.size(), host.bytes.size()), host.bytes.begin());
  }
  return host;
}

std::optional<address> address::parse(std::string_view text) {
  std::array<char, INET6_ADDRSTRLEN> terminated{};
  if (text.size() >= terminated.size() || text.find('\0') != std::string_view::npos)
    return std::nullopt;
  std::ranges::copy(text, terminated.begin());
  address host;
  if (::inet_pton(AF_INET, terminated.data(), host.bytes.data()) == 1)
    return from_bytes(byte_view(host.bytes).first(4));
  if (::inet_pton(AF_INET6, terminated.data(), host.bytes.data()) == 1) return host;
  return std::nullopt;
}

bool address::is_v4() const noexcept {
  return form == kind::ip && std::equal(mapped_prefix.begin(), mapped_prefix.end(), bytes.begin());
}

bool address::is_group() const noexcept {
  if (!is_v4()) return is_ip() && bytes[0] == 0xff;
  return (bytes[12] >> 4U) == 0xe || (bytes[12] & bytes[13] & bytes[14] & bytes[15]) == 0xff;
}

byte_view address::raw() const noexcept {
  return is_ip() ? byte_view(bytes).last(is_v4() ? 4 : 16) : byte_view(bytes).first(used_bytes);
}

std::string address::text() const {
  if (form == kind::name) return std::string(as_text(raw()));
  if (form == kind::link) return to_hex(raw(), ":");
  std::array<char, INET6_ADDRSTRLEN> buffer{};
  ::inet_ntop(is_v4() ? AF_INET : AF_INET6, raw().data(), buffer.data(), buffer.size());
  return buffer.data();
}

address make_address(byte_view bytes) noexcept {
  if (bytes.size() != 4 && bytes.size() < 16) return other_address(address::kind::link, bytes);
  address host = address::from_bytes(bytes);
  if (bytes.size() != 4 && host.is_v4()) host.form = address::kind::ipv4_in_ipv6;
  return host;
}

address named_address(std::string_view name) noexcept {
  return other_address(address::kind::name, as_bytes(name));
}

std::string to_text(const address& host, std::uint16_t port) {
  if (!host.is_ip()) return host.text();
  const bool is_v4 = host.is_v4();
  return concat({is_v4 ? "" : "[", host.text(), is_v4 ? ":" : "]:", std::to_string(port)});
}

}  // namespace troupe::ingest
