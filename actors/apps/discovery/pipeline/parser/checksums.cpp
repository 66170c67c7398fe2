#include "actors/apps/discovery/pipeline/parser/checksums.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <bit>
#include <string>

namespace troupe::parser {

namespace {

std::uint32_t shifted_left(const checksum_relation& rule, std::uint32_t value) {
  return (value << 1U & all_ones(rule.bits)) ^ (value >> (rule.bits - 1)) * rule.polynomial;
}

/// Returns the sums of the bytes at even and at odd offsets.
std::array<std::uint64_t, 2> even_and_odd_sums(std::span<const std::uint8_t> bytes) {
  // Within a block the sums fit into 16 bits, so that the compiler adds many bytes at a time.
  constexpr std::size_t block_size = 512;
  std::array<std::uint64_t, 2> sums{bytes.size() % 2 == 1 ? bytes.back() : 0U, 0};
  for (std::size_t begin = 0; begin < bytes.size(); begin += block_size) {
    const auto block = bytes.subspan(begin, std::min(block_size, bytes.size() - begin));
    std::uint16_t even = 0;
    std::uint16_t odd = 0;
    for (std::size_t pair = 0; pair < block.size() / 2; ++pair) {
      even = static_cast<std::uint16_t>(even + block[2 * pair]);
      odd = static_cast<std::uint16_t>(odd + block[2 * pair + 1]);
    }
    sums[0] += even;
    sums[1] += odd;
  }
  return sums;
}

std::uint64_t sum_of_terms(const checksum_relation& rule, std::span<const std::uint8_t> bytes) {
  const bool of_nibbles = rule.kind == checksum_relation::algorithm::nibble_sum;
  if (!of_nibbles && !rule.reflected) {
    const auto [even, odd] = even_and_odd_sums(bytes);
    return even + odd;
  }
  std::uint64_t sum = 0;
  for (const auto byte : bytes) {
    const auto term = rule.reflected ? reflect(byte, 8) : byte;
    sum += of_nibbles ? (term >> 4U) + (term & 15U) : term;
  }
  return sum;
}

std::uint32_t plain_sum(const checksum_relation& rule, std::span<const std::uint8_t> bytes) {
  const std::uint64_t modulus = rule.modulus != 0 ? rule.modulus : std::uint64_t{1} << rule.bits;
  const auto sum = (rule.init + sum_of_terms(rule, bytes)) % modulus;
  const auto value = static_cast<std::uint32_t>(rule.negated && sum != 0 ? modulus - sum : sum);
  return rule.reflected ? reflect(value, rule.bits) : value;
}

bool has_computable_width(const checksum_relation& rule) {
  using enum checksum_relation::algorithm;
  using enum checksum_relation::encoding;
  if (rule.written != low_bits && rule.written != high_bits)
    return rule.bits == 8 || rule.bits == 16 || rule.bits == 32 ||
           (rule.bits == 24 && rule.kind == crc);
  return rule.bits >= 4 && rule.bits < 8 &&
         (rule.kind == sum || rule.kind == nibble_sum || rule.kind == nibble_xor);
}

std::uint32_t internet_sum(std::span<const std::uint8_t> bytes) {
  const auto [even, odd] = even_and_odd_sums(bytes);
  auto sum = 256 * even + odd;
  while (sum > 0xffff) sum = (sum & 0xffffU) + (sum >> 16U);
  return static_cast<std::uint32_t>(sum ^ 0xffffU);
}

std::uint32_t running_sums(const checksum_relation& rule, std::span<const std::uint8_t> bytes) {
  std::uint64_t low = rule.init;
  std::uint64_t high = 0;
  for (const auto byte : bytes) {
    low += byte;
    high += low;
    if (high >> 62U != 0) high %= rule.modulus;
  }
  return static_cast<std::uint32_t>(high % rule.modulus << rule.bits / 2 | low % rule.modulus);
}

std::uint32_t digest_of(const checksum_relation& rule, std::span<const std::uint8_t> bytes) {
  const bool is_backward = rule.kind == checksum_relation::algorithm::backward_digest;
  std::uint32_t value = 0;
  auto key = rule.init;
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    const std::uint32_t byte = bytes[is_backward ? bytes.size() - 1 - i : i];
    for (std::uint32_t bit = 0; bit < 8; ++bit) {
      value ^= (byte >> (rule.reflected ? bit : 7 - bit) & 1U) * key;
      key = next_key(rule, key);
    }
  }
  return value;
}

bool is_computable_crc_byte(const checksum_relation& rule) {
  return rule.bits == 8 && has_computable_width(rule) && rule.final_xor <= 0xff &&
         rule.unsent_zeros == 0 && rule.crc_bits % 16 == 0 && rule.crc_shift % 8 == 0 &&
         rule.crc_shift < rule.crc_bits && is_computable(uncut(rule));
}

}  // namespace

void complete_crc_table(std::array<std::uint32_t, 256>& table) noexcept {
  for (std::size_t high = 2; high < table.size(); high *= 2) {
    const auto entry = table[high];
    for (std::size_t low = 0; low < high; ++low) table[high + low] = entry ^ table[low];
  }
}

bool is_computable(const checksum_relation& rule) noexcept {
  using enum checksum_relation::algorithm;
  if (rule.kind == crc_byte) return is_computable_crc_byte(rule);
  if (rule.crc_bits != 0 || rule.crc_shift != 0) return false;
  if (!has_computable_width(rule) || rule.unsent_zeros > (rule.kind == crc ? 4 : 0)) return false;
  if (std::max({rule.polynomial, rule.init, rule.final_xor, rule.modulus}) > all_ones(rule.bits))
    return false;
  const bool is_sum = rule.kind == sum || rule.kind == nibble_sum;
  const bool is_reversible =
      rule.kind == crc || is_digest(rule) || (is_sum && rule.bits <= 8 && rule.modulus == 0);
  if ((rule.reflected && !is_reversible) || (rule.negated && !is_sum)) return false;
  if (rule.kind != fletcher && rule.kind != adler) return rule.kind != internet || rule.bits == 16;
  return rule.modulus > rule.init && rule.modulus <= 1U << rule.bits / 2;
}

checksum_function::checksum_function(const checksum_relation& rule) noexcept
    : rule_(rule),
      initial_register_(rule.reflected ? reflect(rule.init, uncut(rule).bits)
                                       : rule.init << unused_low_bits()) {
  const checksum_relation whole = uncut(rule);
  if (whole.kind != checksum_relation::algorithm::crc) return;
  const auto polynomial = rule.reflected ? reflect(rule.polynomial, whole.bits) : rule.polynomial;
  auto remainder = polynomial;
  for (std::uint32_t bit = 0; bit < 8; ++bit) {
    table_[rule.reflected ? 128U >> bit : 1U << bit] = remainder << unused_low_bits();
    remainder = rule.reflected ? remainder >> 1U ^ (remainder & 1U) * polynomial
                               : shifted_left(whole, remainder);
  }
  complete_crc_table(table_);
}

std::uint32_t checksum_function::crc(std::span<const std::uint8_t> bytes) const noexcept {
  auto value = initial_register_;
  if (rule_.reflected) {
    for (const auto byte : bytes) value = value >> 8U ^ table_[(value ^ byte) & 0xffU];
  } else {
    for (const auto byte : bytes) value = value << 8U ^ table_[value >> 24U ^ byte];
  }
  for (auto zeros = rule_.unsent_zeros; zeros > 0; --zeros)
    value =
        rule_.reflected ? value >> 8U ^ table_[value & 0xffU] : value << 8U ^ table_[value >> 24U];
  return value >> unused_low_bits();
}

std::uint32_t checksum_function::operator()(std::span<const std::uint8_t> bytes) const noexcept {
  using algorithm = checksum_relation::algorithm;
  auto value = rule_.init;
  switch (rule_.kind) {
    case algorithm::sum:
    case algorithm::nibble_sum: value = plain_sum(rule_, bytes); break;
    case algorithm::nibble_xor:
      for (const std::uint32_t byte : bytes) value ^= byte >> 4U ^ (byte & 15U);
      break;
    case algorithm::exclusive_or:
      for (const auto byte : bytes) value ^= byte;
      break;
    case algorithm::crc: value = crc(bytes); break;
    case algorithm::crc_byte: value = crc(bytes) >> rule_.crc_shift & 0xffU; break;
    case algorithm::digest:
    case algorithm::backward_digest: value = digest_of(rule_, bytes); break;
    case algorithm::shift:
      for (const auto byte : bytes) value = shifted_left(rule_, value) ^ byte;
      break;
    case algorithm::internet: value = internet_sum(bytes); break;
    case algorithm::fletcher:
    case algorithm::adler: value = running_sums(rule_, bytes); break;
  }
  return value ^ rule_.final_xor;
}

std::span<const std::uint8_t> covered_bytes(const checksum_relation& rule,
                                            std::span<const std::uint8_t> message,
                                            std::size_t offset) noexcept {
  const auto end = rule.ends_at_field
                       ? std::min(offset, message.size())
                       : message.size() - std::min<std::size_t>(message.size(), rule.skip_at_end);
  return message.first(end).subspan(std::min<std::size_t>(rule.from, end));
}

std::optional<std::uint32_t> expected_checksum(const checksum_relation& rule,
                                               std::span<const std::uint8_t> message,
                                               std::size_t offset, std::size_t size) {
  const auto range = covered_bytes(rule, message, offset);
  const auto begin = static_cast<std::size_t>(range.data() - message.data());
  const auto end = begin + range.size();
  const bool is_text = rule.written == checksum_relation::encoding::hex_message;
  std::optional<std::string> covered(as_text(range));
  for (auto own = std::max(offset, begin); own < std::min(offset + size, end); ++own)
    (*covered)[own - begin] =
        is_text ? '0' : static_cast<char>(message[own] & ~checksum_mask(rule));
  if (is_text) covered = decode_hex(as_bytes(*covered));
  if (!covered) return std::nullopt;
  return checksum_function(rule)(as_bytes(*covered));
}

std::optional<std::uint64_t> stored_checksum(const checksum_relation& rule,
                                             std::span<const std::uint8_t> bytes,
                                             byte_order order) {
  if (rule.bits >= 8) return stored_checksum(rule.written, bytes, order);
  const auto mask = checksum_mask(rule);
  return (read_number(bytes, order) & mask) >> std::countr_zero(mask);
}

bool checksum_holds(const checksum_relation& rule, std::span<const std::uint8_t> message,
                    std::size_t offset, std::size_t size, byte_order order) {
  const auto stored = stored_checksum(rule, message.subspan(offset, size), order);
  return stored && stored == expected_checksum(rule, message, offset, size);
}

std::optional<std::uint64_t> read_bcd_or_hex(checksum_relation::encoding written,
                                             std::span<const std::uint8_t> bytes,
                                             byte_order order) {
  if (written == checksum_relation::encoding::bcd) return read_bcd(bytes, order);
  const auto decoded = decode_hex(bytes);
  return decoded ? std::optional(read_number(as_bytes(*decoded), order)) : std::nullopt;
}

}  // namespace troupe::parser
