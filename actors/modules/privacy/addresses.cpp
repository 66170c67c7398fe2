#include "actors/modules/privacy/addresses.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/number_text.hpp>

#include <arpa/inet.h>

#include <algorithm>
#include <array>

namespace troupe::privacy {
namespace {

std::string unmapped(const std::string& bytes) {
  constexpr std::string_view mapped("\0\0\0\0\0\0\0\0\0\0\xff\xff", 12);
  constexpr std::string_view nat64("\0\x64\xff\x9b\0\0\0\0\0\0\0\0", 12);
  return bytes.starts_with(mapped) || bytes.starts_with(nat64) ? bytes.substr(12) : bytes;
}

// The readers look at the start of a text. A size without an address is something to skip.

// A fifth number is a port, as tcpdump writes it. More are an object identifier.
mention read_ipv4(std::string_view text) {
  mention found;
  std::size_t numbers = 0;
  std::size_t offset = 0;
  while (offset < text.size() && is_decimal(text[offset])) {
    const std::size_t start = offset;
    while (offset < text.size() && is_decimal(text[offset])) ++offset;
    const unsigned value = parse_number<unsigned>(text.substr(start, offset - start)).value_or(256);
    if (++numbers <= 4 && offset - start <= 3 && value < 256) {
      found.address.push_back(static_cast<char>(value));
      found.size = offset;
    }
    if (text.substr(offset).starts_with('.')) ++offset;
  }
  if (found.address.size() != 4 || numbers > 5) return {.size = offset};
  if (text.substr(found.size).starts_with(".in-addr.arpa")) std::ranges::reverse(found.address);
  return found;
}

// The longest reading counts, since a port or a full stop may follow. Without a digit it is a name in C++.
mention read_ipv6(std::string_view text) {
  constexpr std::size_t max_size = 56;
  const auto is_part = [](char each) {
    return each == ':' || each == '.' || hex_digit_value(each) >= 0;
  };
  std::size_t size = 0;
  while (size < std::min(text.size(), max_size) && is_part(text[size])) ++size;
  const std::string_view run = text.substr(0, size);
  const auto colons = std::ranges::count(run, ':');
  if (colons < 2 || std::ranges::none_of(run, is_decimal)) return {};
  if (colons > 9 && run.find("::") == std::string_view::npos &&
      run.find('.') == std::string_view::npos)
    return {.size = std::min(text.find_first_not_of("0123456789abcdefABCDEF:"), text.size())};
  std::string bytes(16, '\0');
  for (; size > 2; --size) {
    if (size < text.size() && is_alphanumeric(text[size])) continue;
    if (inet_pton(AF_INET6, std::string(text.substr(0, size)).c_str(), bytes.data()) == 1)
      return {.size = size, .address = unmapped(bytes)};
  }
  return {};
}

mention read_address(std::string_view text, bool begins_word) {
  const mention found = begins_word ? read_ipv6(text) : mention{};
  return found.size > 0 ? found : read_ipv4(text);
}

}  // namespace

std::size_t escape_size(std::string_view text) {
  const auto digits = [&](std::size_t start, std::size_t count,
                          std::string_view allowed) -> std::size_t {
    const bool fits =
        text.size() >= start + count &&
        text.substr(start, count).find_first_not_of(allowed) == std::string_view::npos;
    return fits ? start + count : 0;
  };
  if (text.starts_with('%')) return digits(1, 2, hex_letters);
  if (!text.starts_with('\\')) return 0;
  if (text.starts_with("\\x")) return digits(2, 2, hex_letters);
  if (text.starts_with("\\u")) return digits(2, 4, hex_letters);
  return std::max(digits(1, 3, "01234567"), digits(1, 1, "nrt\\\"'"));
}

std::vector<mention> find_addresses(std::string_view text) {
  std::vector<mention> mentions;
  bool begins_word = true;
  for (std::size_t offset = 0; offset < text.size();) {
    const std::string_view rest = text.substr(offset);
    // In a path of Windows, \172.16.0.1 begins with no escape.
    if (const std::size_t size = escape_size(rest);
        size > 0 && read_ipv4(rest.substr(1)).address.empty()) {
      offset += size;
      begins_word = true;
      continue;
    }
    mention found = read_address(rest, begins_word);
    found.offset = offset;
    offset += std::max<std::size_t>(found.size, 1);
    begins_word = !is_alphanumeric(text[offset - 1]);
    if (!found.address.empty()) mentions.push_back(std::move(found));
  }
  return mentions;
}

std::string address_text(const std::string& bytes) {
  std::array<char, INET6_ADDRSTRLEN> text{};
  inet_ntop(bytes.size() == 4 ? AF_INET : AF_INET6, bytes.data(), text.data(), INET6_ADDRSTRLEN);
  return text.data();
}

std::string replace_mentions(std::string_view text, const std::vector<mention>& mentions,
                             const std::function<std::string(const mention&)>& replacement) {
  std::string out;
  std::size_t copied = 0;
  for (const mention& each : mentions) {
    if (each.offset < copied) continue;
    out.append(text.substr(copied, each.offset - copied)).append(replacement(each));
    copied = each.offset + each.size;
  }
  out.append(text.substr(copied));
  return out;
}

}  // namespace troupe::privacy
