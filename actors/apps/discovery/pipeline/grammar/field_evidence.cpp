#include "actors/apps/discovery/pipeline/grammar/field_evidence.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <bitset>
#include <cstddef>

#include "actors/apps/discovery/pipeline/grammar/byte_class.hpp"
#include "actors/apps/discovery/pipeline/parser/numbers.hpp"

namespace troupe::grammar {

namespace {

bool is_private(std::uint32_t address) {
  return address >> 16U == 0xc0a8U || address >> 20U == 0xac1U;
}

/// Whether two bytes begin one of the large blocks in IANA's registry of global IPv6 addresses, or a
/// unique local address (RFC 4193).
bool is_common_ipv6_prefix(unsigned prefix) {
  const auto block = prefix >> 4U;
  return prefix == 0x2001 || prefix == 0x2003 || prefix == 0x2620 || block == 0x240 ||
         block == 0x260 || block == 0x280 || block == 0x2a0 || prefix >> 8U == 0xfd;
}

/// Whether the address ends in a MAC address with ff fe in its middle. Small negative numbers have these
/// two bytes too, but among many others that are 00 or ff.
bool has_eui64(bytes_view address) {
  const auto is_filler = [](auto byte) { return byte == 0 || byte == 0xff; };
  return address[11] == 0xff && address[12] == 0xfe &&
         std::ranges::count_if(address.first(ipv6_bytes), is_filler) <= 5;
}

}  // namespace

// The forms are those of RFC 4291 (sections 2.5.6 and 2.7, appendix A) and RFC 3849.
bool begins_with_ipv6(bytes_view bytes) {
  if (bytes.size() < ipv6_bytes) return false;
  const auto prefix = bytes[0] * 256U + bytes[1];
  // The last byte must not be zero, since padding also has such runs.
  const auto has_zero_run = [&](std::size_t first_zero, std::size_t zeros) {
    return are_zeros(bytes.subspan(first_zero, zeros)) && bytes[ipv6_bytes - 1] != 0;
  };
  if (prefix == 0xfe80) return has_zero_run(2, 6);  // link-local
  if (prefix == 0xff02) return has_zero_run(2, 9);  // multicast
  // Zeros prove nothing behind other prefixes: 26 03 also begins a date in BCD, and 28 09 is 234.4 V.
  if (prefix == 0x2001 &&
      ((bytes[2] == 0x0d && bytes[3] == 0xb8) || has_zero_run(2, 10) || has_zero_run(8, 6)))
    return true;
  return is_common_ipv6_prefix(prefix) && has_eui64(bytes);
}

bool is_bcd(std::span<const scope> values) {
  // A binary digit is at most 9 with a chance of 5/8, and 16 of them with one of 0.0005.
  constexpr std::size_t min_witnesses = 16;
  std::size_t witnesses = 0;
  for (std::uint32_t offset = 0; offset < min_size(values); ++offset) {
    std::bitset<256> bytes;
    std::bitset<16> upper_digits;
    for (const auto& value : values) {
      const auto byte = value.bytes[offset];
      if (byte % 16 > 9 || byte / 16 > 9) return false;
      bytes.set(byte);
      upper_digits.set(byte / 16U);
    }
    if (upper_digits.count() > 1) witnesses += bytes.count();
  }
  return witnesses >= min_witnesses;
}

bool is_signed(std::span<const scope> values, byte_order order) {
  bool has_negative = false;
  bool has_positive = false;
  for (const auto& value : values) {
    const auto number = parser::read_signed(value.bytes, order);
    const auto limit = std::int64_t{1} << (8 * value.size() - 3);
    if (number < -limit || number > limit) return false;
    has_negative |= number < -1;  // all bits set often means "none"
    has_positive |= number >= 0;
  }
  return has_negative && (has_positive || values.front().size() > 1) &&
         distinct_contents(values, 4) == 4;
}

std::optional<std::string> ipv4_evidence(std::span<const scope> scopes, const sample_list& samples,
                                         std::uint32_t offset) {
  std::size_t nonzero = 0;
  std::size_t flow_addresses = 0;
  std::size_t private_addresses = 0;
  std::uint32_t first_value = 0;
  bool varies = false;
  for (const auto& scope : scopes) {
    const auto value = static_cast<std::uint32_t>(
        parser::read_number(scope.bytes.subspan(offset, 4), byte_order::big));
    if (value == 0) continue;
    if (nonzero++ == 0) first_value = value;
    const auto& origin = samples[scope.sample_index];
    flow_addresses += value == origin.client || value == origin.server ? 1U : 0U;
    private_addresses += is_private(value) ? 1U : 0U;
    varies |= value != first_value;
  }
  if (nonzero < 4 || !varies) return std::nullopt;
  if (flow_addresses * 2 >= nonzero)
    return ratio_text(flow_addresses, nonzero) + " are an address of the flow's own ends";
  if (private_addresses * 10 >= nonzero * 9)
    return ratio_text(private_addresses, nonzero) + " are addresses of private networks";
  return std::nullopt;
}

std::uint32_t ipv4_of(const std::string& endpoint) {
  in_addr address{};
  const auto host = endpoint.substr(0, endpoint.find(':'));
  return inet_pton(AF_INET, host.c_str(), &address) == 1 ? ntohl(address.s_addr) : 0;
}

}  // namespace troupe::grammar
