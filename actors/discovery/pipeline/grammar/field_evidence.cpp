#include "actors/discovery/pipeline/grammar/field_evidence.hpp"

#include <bitset>
#include <cstddef>
#include <set>

#include "actors/discovery/pipeline/parser/numbers.hpp"

namespace troupe::grammar {

namespace {

bool is_private(std::uint32_t address) {
  return address >> 16U == 0xc0a8U || address >> 20U == 0xac1U;
}

}  // namespace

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
  std::set<std::uint32_t> values;
  for (const auto& scope : scopes) {
    const auto value = static_cast<std::uint32_t>(
        parser::read_number(scope.bytes.subspan(offset, 4), byte_order::big));
    if (value == 0) continue;
    ++nonzero;
    const auto& origin = samples[scope.sample_index];
    flow_addresses += value == origin.client || value == origin.server ? 1U : 0U;
    private_addresses += is_private(value) ? 1U : 0U;
    values.insert(value);
  }
  if (nonzero < 4 || values.size() < 2) return std::nullopt;
  if (flow_addresses * 2 >= nonzero)
    return ratio_text(flow_addresses, nonzero) + " are an address of the flow's own ends";
  if (private_addresses * 10 >= nonzero * 9)
    return ratio_text(private_addresses, nonzero) + " are addresses of private networks";
  return std::nullopt;
}

std::uint32_t ipv4_of(const std::string& endpoint) {
  std::uint32_t address = 0;
  std::uint32_t part = 0;
  int dots = 0;
  int digits = 0;
  for (const char character : endpoint) {
    if (character == ':') break;
    if (character == '.') {
      if (digits == 0) return 0;
      address = address << 8U | part;
      part = 0;
      digits = 0;
      ++dots;
    } else if (character >= '0' && character <= '9' && digits < 3) {
      part = part * 10 + static_cast<std::uint32_t>(character - '0');
      ++digits;
      if (part > 255) return 0;
    } else {
      return 0;
    }
  }
  return dots == 3 && digits > 0 ? address << 8U | part : 0;
}

}  // namespace troupe::grammar
