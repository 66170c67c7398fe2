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

void reduce(polynomial& dividend, const polynomial& divisor) {
  while (bit_count(dividend) >= bit_count(divisor)) {
    const auto shift = bit_count(dividend) - bit_count(divisor);
    dividend.push_back(0);
    for (std::size_t i = 0; i < divisor.size(); ++i) {
      dividend[i + shift / 64] ^= divisor[i] << shift % 64;
      if (shift % 64 != 0) dividend[i + shift / 64 + 1] ^= divisor[i] >> (64 - shift % 64);
    }
    trim(dividend);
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

}  // namespace

std::optional<std::uint32_t> solve_polynomial(std::span<const codeword> examples,
                                              std::uint32_t bits, bool reflected) {
  polynomial divisor;
  for (std::size_t i = 1; i < examples.size(); ++i) {
    if (examples[i - 1].covered.size() != examples[i].covered.size()) continue;
    for (auto other = difference_of(examples[i - 1], examples[i], bits, reflected);
         !other.empty();) {
      reduce(divisor, other);
      std::swap(divisor, other);
    }
    if (!divisor.empty() && bit_count(divisor) <= bits + 1) break;
  }
  if (bit_count(divisor) != bits + 1 || divisor.front() % 2 == 0) return std::nullopt;
  return static_cast<std::uint32_t>(divisor.front()) & parser::all_ones(bits);
}

std::uint32_t solve_init(const checksum_relation& rule, const codeword& example) {
  auto from_zero = rule;
  from_zero.init = 0;
  // What the initial value has contributed is left. The register now runs backwards.
  auto value = parser::checksum_function(from_zero)(example.covered) ^ example.checksum;
  if (rule.reflected) value = parser::reflect(value, rule.bits);
  const auto feedback = rule.polynomial >> 1U | 1U << (rule.bits - 1);
  for (std::size_t bit = 0; bit < 8 * example.covered.size(); ++bit)
    value = value >> 1U ^ (value & 1U) * feedback;
  return value;
}

}  // namespace troupe::grammar
