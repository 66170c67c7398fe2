#include "actors/apps/detection/base/address.hpp"

#include <algorithm>
#include <charconv>

namespace troupe::detection {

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
