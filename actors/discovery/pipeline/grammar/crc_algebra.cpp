#include "actors/discovery/pipeline/grammar/crc_algebra.hpp"

#include <bit>
#include <utility>
#include <vector>

#include "actors/discovery/pipeline/parser/checksums.hpp"

namespace troupe::grammar {

namespace {

/// The coefficients of a polynomial over GF(2), lowest first. The last word is not zero.
using polynomial = std::vector<std::uint64_t>;

void trim(polynomial& words) {
  while (!words.empty() && words.back() == 0) words.pop_back();
}

std::size_t bit_count(const polynomial& words) {
  return words.empty()
             ? 0
             : 64 * words.size() - static_cast<std::size_t>(std::countl_zero(words.back()));
}

void reduce(polynomial& dividend, const polynomial& divisor, std::int64_t& steps) {
  constexpr std::int64_t steps_per_subtraction = 8;  // in addition to one for each word
  const auto divisor_bits = bit_count(divisor);
  const auto words = divisor.size();
  for (auto bits = bit_count(dividend); bits >= divisor_bits; bits = bit_count(dividend)) {
    const auto shifted = std::span(dividend).subspan((bits - divisor_bits) / 64);
    const auto shift = (bits - divisor_bits) % 64;
    // Two shifts, because one by 64 is undefined.
    const auto carry_of = [&](std::uint64_t word) { return word >> 1U >> (63 - shift); };
    shifted[0] ^= divisor[0] << shift;
    for (std::size_t i = 1; i < words; ++i)
      shifted[i] ^= divisor[i] << shift | carry_of(divisor[i - 1]);
    if (shifted.size() > words) shifted[words] ^= carry_of(divisor.back());
    trim(dividend);
    steps += steps_per_subtraction + std::ssize(divisor);
  }
}

polynomial difference_of(const codeword& left, const codeword& right, std::uint32_t bits,
                         bool reflected) {
  const auto size = left.covered.size();
  polynomial words(size / 8 + 2);
  const auto add = [&](std::uint32_t value, std::uint32_t width, std::size_t power) {
    words[power / 64] |= std::uint64_t{reflected ? parser::reflect(value, width) : value}
                         << power % 64;
  };
  add(left.checksum ^ right.checksum, bits, 0);
  for (std::size_t i = 0; i < size; ++i)
    add(left.covered[i] ^ right.covered[i], 8, bits + 8 * (size - 1 - i));
  trim(words);
  return words;
}

constexpr std::array<std::uint8_t, 256> all_bytes(bool reflected) {
  std::array<std::uint8_t, 256> bytes{};
  for (std::uint32_t byte = 0; byte < bytes.size(); ++byte)
    bytes[byte] = static_cast<std::uint8_t>(reflected ? parser::reflect(byte, 8) : byte);
  return bytes;
}

constexpr auto plain_bytes = all_bytes(false);
constexpr auto reflected_bytes = all_bytes(true);

}  // namespace

std::optional<std::uint32_t> solve_polynomial(std::span<const codeword> examples,
                                              std::uint32_t bits, bool reflected,
                                              std::int64_t& steps) {
  polynomial divisor;
  for (std::size_t i = 1; i < examples.size(); ++i) {
    if (examples[i - 1].covered.size() != examples[i].covered.size()) continue;
    for (auto other = difference_of(examples[i - 1], examples[i], bits, reflected);
         !other.empty();) {
      reduce(divisor, other, steps);
      std::swap(divisor, other);
    }
    if (!divisor.empty() && bit_count(divisor) <= bits + 1) break;
  }
  if (bit_count(divisor) != bits + std::size_t{1} || divisor.front() % 2 == 0) return std::nullopt;
  return static_cast<std::uint32_t>(divisor.front()) & parser::all_ones(bits);
}

crc_rewinder::crc_rewinder(const checksum_relation& rule)
    : rule_(rule), fed_bytes_(rule.reflected ? reflected_bytes : plain_bytes) {
  const auto feedback = rule.polynomial >> 1U | 1U << (rule.bits - 1);
  for (std::uint32_t bit = 128, value = feedback; bit > 0; bit /= 2) {
    table_[bit] = value;
    value = value >> 1U ^ (value & 1U) * feedback;
  }
  parser::complete_crc_table(table_);
}

std::uint32_t crc_rewinder::last_register(std::uint32_t checksum) const {
  checksum ^= rule_.final_xor;
  return rule_.reflected ? parser::reflect(checksum, rule_.bits) : checksum;
}

std::uint32_t crc_rewinder::register_before(std::uint32_t value, std::uint8_t byte) const {
  return value >> 8U ^ std::uint32_t{fed_bytes_[byte]} << (rule_.bits - 8) ^ table_[value & 0xffU];
}

std::uint32_t crc_rewinder::solve_init(const codeword& example) const {
  auto value = last_register(example.checksum);
  for (auto offset = example.covered.size(); offset-- > 0;)
    value = register_before(value, example.covered[offset]);
  return value;
}

std::array<crc_rewinder::start_set, 2> crc_rewinder::fitting_starts(
    bytes_view bytes, std::array<std::uint32_t, 2> checksums) const {
  std::array values{last_register(checksums[0]), last_register(checksums[1])};
  std::array<start_set, 2> starts;
  for (auto offset = bytes.size(); offset-- > 0;) {
    for (std::size_t i = 0; i < values.size(); ++i) {
      values[i] = register_before(values[i], bytes[offset]);
      if (values[i] == rule_.init && offset < starts[i].size()) starts[i].set(offset);
    }
  }
  return starts;
}

}  // namespace troupe::grammar
