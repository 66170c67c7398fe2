#include "actors/apps/detection/outside/indicator.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <libpsl.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <vector>

#include "actors/apps/detection/base/url_text.hpp"

namespace troupe::detection {
namespace {

indicator indicator_of(const network& range) {
  indicator ends{.first = range.base, .last = range.base};
  for (unsigned bit = range.prefix_bits; bit < 128; ++bit) {
    ends.first.bytes[bit / 8] &= static_cast<std::uint8_t>(~(0x80U >> bit % 8));
    ends.last.bytes[bit / 8] |= static_cast<std::uint8_t>(0x80U >> bit % 8);
  }
  return ends;
}

std::vector<indicator> blocks_of(std::initializer_list<std::string_view> texts) {
  std::vector<indicator> blocks;
  for (const std::string_view text : texts)
    if (const auto range = network::parse(text)) blocks.push_back(indicator_of(*range));
  return blocks;
}

// A single host in one of these may be listed on purpose.
const std::vector<indicator>& private_blocks() {
  static const auto blocks =
      blocks_of({"10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "169.254.0.0/16",
                 "fd00::/8", "fe80::/10"});
  return blocks;
}

bool touches_hostless_block(const address& first, const address& last) {
  static const auto blocks =
      blocks_of({"0.0.0.0/8", "127.0.0.0/8", "224.0.0.0/3", "::/127", "ff00::/8"});
  return std::ranges::any_of(
      blocks, [&](const indicator& block) { return first <= block.last && block.first <= last; });
}

// Some lists fill each number up to three digits, so that they sort as text.
std::optional<address> listed_address(std::string_view text) {
  if (const auto host = address::parse(text)) return host->ip_host();
  if (text.size() != 15) return std::nullopt;
  std::array<std::uint8_t, 4> bytes{};
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    const auto number = parse_number<std::uint8_t>(text.substr(i * 4, 3));
    if (!number || (i > 0 && text[i * 4 - 1] != '.')) return std::nullopt;
    bytes[i] = *number;
  }
  return address::from_bytes(bytes);
}

bool is_known_top_level(const char* label) {
  return psl_is_public_suffix2(psl_builtin(), label, PSL_TYPE_ICANN | PSL_TYPE_NO_STAR_RULE) != 0;
}

bool is_domain_name(std::string_view name) {
  const auto fits = [](char c) {
    return (c >= 'a' && c <= 'z') || tables::is_digit(c) || c == '-' || c == '_' || c == '.';
  };
  const std::string_view top = name.substr(name.rfind('.') + 1);
  const bool is_top = top.starts_with("xn--") ||
                      std::ranges::all_of(top, [](char c) { return c >= 'a' && c <= 'z'; });
  return name.size() <= 253 && top.size() >= 2 && is_top && std::ranges::all_of(name, fits) &&
         !name.starts_with('.') && name.find("..") == std::string_view::npos;
}

result<indicator> named_indicator(std::string_view host) {
  if (host.starts_with("*.")) host.remove_prefix(1);
  if (host.starts_with('.')) host.remove_prefix(1);
  std::string name = tables::lower_case(host);
  if (is_domain_name(name)) return indicator{.name = std::move(name)};
  const bool is_international = name.find('.') != std::string::npos &&
                                std::ranges::any_of(name, [](unsigned char c) { return c > 127; });
  return error{errc::bad_input, is_international
                                    ? "it is not ASCII; write a domain in its form with xn--"
                                    : "it is no address, domain or URL"};
}

bool is_web_url(std::string_view text) {
  const std::string scheme = tables::lower_case(text.substr(0, text.find("://")));
  return scheme == "http" || scheme == "https" || scheme == "hxxp" || scheme == "hxxps";
}

result<indicator> located_indicator(std::string_view text) {
  const url_parts url(text);
  const auto port = parse_number<std::uint16_t>(url.port);
  const std::optional<address> host = listed_address(url.host);
  if (host && !url.port.empty() && port.value_or(0) == 0)
    return error{errc::bad_input, "its port is no number from 1 to 65535"};
  if (!url.port.empty() && !port) return error{errc::bad_input, "it is no address, domain or URL"};
  const bool has_path = url.path.size() > 1;
  if (host && !has_path)
    return indicator{
        .first = *host, .last = *host, .port = port.value_or(0), .is_site = is_web_url(text)};
  if (host && !url.has_scheme && url.path.find_first_not_of("/.0123456789") == std::string::npos)
    return error{errc::bad_input, "it is no network such as 192.0.2.0/24"};
  result<indicator> entry = host ? indicator{.name = host->text()} : named_indicator(url.host);
  if (entry && has_path) entry->path = comparable_path(url.path);
  return entry;
}

}  // namespace

result<indicator> indicator::parse(std::string_view text) {
  if (const auto range = network::parse(text)) return indicator_of(*range);
  const std::size_t dash = text.find('-');
  const auto low =
      dash == std::string_view::npos ? std::nullopt : listed_address(trimmed(text.substr(0, dash)));
  const auto high = low ? listed_address(trimmed(text.substr(dash + 1))) : std::nullopt;
  if (!low || !high) return located_indicator(text);
  if (*low > *high || low->is_v4() != high->is_v4())
    return error{errc::bad_input, "the range ends before it begins, or mixes IPv4 and IPv6"};
  return indicator{.first = *low, .last = *high};
}

std::string_view indicator::defect() const {
  if (!name.empty()) {
    const bool is_suffix =
        path.empty() && psl_is_public_suffix2(psl_builtin(), name.c_str(), PSL_TYPE_ICANN) != 0;
    if (!is_suffix) return {};
    const bool is_word = name.find('.') == std::string::npos && !is_known_top_level(name.c_str());
    return is_word ? "it is no address, domain or URL" : "a top-level domain would match too much";
  }
  const std::size_t fixed_bytes = first.is_v4() ? 13 : 2;
  if (!std::equal(first.bytes.begin(), first.bytes.begin() + fixed_bytes, last.bytes.begin()))
    return "a network beyond one /8, or one /16 of IPv6, would match too much";
  const auto is_covered = [&](const indicator& block) {
    return first <= block.first && block.last <= last;
  };
  if (touches_hostless_block(first, last) || std::ranges::any_of(private_blocks(), is_covered))
    return "loopback, multicast and whole private networks would match your own traffic";
  return {};
}

bool indicator::is_unmistakable() const {
  if (name.empty() || !path.empty()) return true;
  const std::size_t dot = name.rfind('.');
  if (dot == std::string::npos) return false;
  // RFC 2606 reserves these for trials.
  return tables::is_among(name.c_str() + dot + 1, "example test") ||
         is_known_top_level(name.c_str() + dot + 1);
}

bool indicator::is_network() const {
  unsigned bits = 128;
  for (std::size_t i = 0; i < first.bytes.size(); ++i)
    bits -= static_cast<unsigned>(std::popcount<std::uint8_t>(first.bytes[i] ^ last.bytes[i]));
  const indicator whole = indicator_of({first, bits});
  return whole.first == first && whole.last == last;
}

bool is_entry(const result<indicator>& entry) {
  return entry && (entry->name.empty() || entry->name.find('.') != std::string::npos);
}

bool is_one_address(const result<indicator>& entry) {
  return entry && entry->name.empty() && entry->first == entry->last && entry->port == 0;
}

std::optional<unsigned> prefix_length(std::string_view text) {
  if (const std::optional<address> mask = address::parse(text); mask && mask->is_v4()) {
    std::uint32_t bits = 0;
    for (const std::uint8_t byte : mask->raw()) bits = bits << 8U | byte;
    if (std::countl_one(bits) != std::popcount(bits)) return std::nullopt;
    return static_cast<unsigned>(std::popcount(bits));
  }
  if (text.starts_with('/')) text.remove_prefix(1);
  // A spreadsheet may write 24.0.
  const double length = parse_number<double>(text).value_or(-1);
  if (!(length >= 0 && length <= 128) || length != std::floor(length)) return std::nullopt;
  return static_cast<unsigned>(length);
}

result<indicator> network_of(const address& base, std::string_view prefix) {
  const std::optional<unsigned> length = prefix_length(prefix);
  const unsigned bits = length.value_or(0) + (base.is_v4() ? 96 : 0);
  if (!length || bits > 128) return error{errc::bad_input, "it is no network such as 192.0.2.0/24"};
  return indicator_of({base, bits});
}

std::string refanged(std::string_view text) {
  const auto is_mark = [](char c) { return c == '[' || c == '(' || c == '{' || c == '\\'; };
  if (std::ranges::none_of(text, is_mark)) return std::string(text);
  static constexpr auto forms =
      std::to_array<std::pair<std::string_view, std::string_view>>({{" [.] ", "."},
                                                                    {" [dot] ", "."},
                                                                    {" (dot) ", "."},
                                                                    {"[.]", "."},
                                                                    {"(.)", "."},
                                                                    {"{.}", "."},
                                                                    {"[dot]", "."},
                                                                    {"(dot)", "."},
                                                                    {"{dot}", "."},
                                                                    {"\\.", "."},
                                                                    {"[:]", ":"},
                                                                    {"[://]", "://"},
                                                                    {"[/]", "/"},
                                                                    {"[//]", "//"}});
  std::string plain;
  while (!text.empty()) {
    const auto* form = std::ranges::find_if(forms, [&](const auto& each) {
      return text.front() == each.first.front() &&
             equal_ignoring_case(text.substr(0, each.first.size()), each.first);
    });
    plain += form == forms.end() ? text.substr(0, 1) : form->second;
    text.remove_prefix(form == forms.end() ? 1 : form->first.size());
  }
  return plain;
}

// Servers take several slashes in a path for one. In a query they stay.
std::string comparable_path(std::string_view path) {
  std::string text = concat({"/", tables::lower_case(percent_decoded(path))});
  const auto query = std::ranges::find(text, '?');
  const auto is_doubled = [](char first, char second) { return first == '/' && second == '/'; };
  text.erase(std::unique(text.begin(), query, is_doubled), query);
  return text;
}

bool is_special_address(const address& host) {
  return touches_hostless_block(host, host) ||
         std::ranges::any_of(private_blocks(), [&](const indicator& block) {
           return block.first <= host && host <= block.last;
         });
}

}  // namespace troupe::detection
