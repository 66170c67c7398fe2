#include "actors/detection/base/address.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <charconv>

namespace troupe::detection {
namespace {
constexpr std::array<std::uint8_t, 12> mapped_prefix{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};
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
  return std::equal(mapped_prefix.begin(), mapped_prefix.end(), bytes.begin());
}

bool address::is_group() const noexcept {
  if (!is_v4()) return bytes[0] == 0xff;
  return (bytes[12] >> 4U) == 0xe || (bytes[12] & bytes[13] & bytes[14] & bytes[15]) == 0xff;
}

byte_view address::raw() const noexcept { return byte_view(bytes).last(is_v4() ? 4 : 16); }

std::string address::text() const {
  std::array<char, INET6_ADDRSTRLEN> buffer{};
  ::inet_ntop(is_v4() ? AF_INET : AF_INET6, raw().data(), buffer.data(), buffer.size());
  return buffer.data();
}

std::optional<network> network::parse(std::string_view text) {
  const std::size_t slash = text.find('/');
  const std::optional<address> host = address::parse(text.substr(0, slash));
  if (!host) return std::nullopt;
  if (slash == std::string_view::npos) return network{*host, 128};
  const unsigned max_bits = text.find(':') == std::string_view::npos ? 32 : 128;
  unsigned bits = 0;
  const auto parsed = std::from_chars(text.begin() + slash + 1, text.end(), bits);
  if (parsed.ec != std::errc{} || parsed.ptr != text.end() || bits > max_bits) return std::nullopt;
  return network{*host, bits + 128 - max_bits};
}

bool network::contains(const address& host) const noexcept {
  const unsigned whole = prefix_bits / 8;
  if (!std::equal(base.bytes.begin(), base.bytes.begin() + whole, host.bytes.begin())) return false;
  return whole == 16 || (base.bytes[whole] ^ host.bytes[whole]) >> (8 - prefix_bits % 8) == 0;
}

}  // namespace troupe::detection
