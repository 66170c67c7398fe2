#include "actors/apps/discovery/pipeline/grammar/crc_algebra.hpp"

#include <algorithm>
#include <bit>
#include <utility>
#include <vector>

#include "actors/apps/discovery/pipeline/parser/checksums.hpp"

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

// A digest is key * data modulo P, where the coefficient of x^i in the data is the bit that is taken i-th.
// A key that shifts right is read with its bits reversed. So for two differences of codewords, P divides
// checksum1 * data2 + checksum2 * data1, in which the key has cancelled out.

/// The difference of two codewords of a digest. Their sizes may differ, since further zeros change no digest.
struct digest_difference {
  polynomial data;
  std::uint32_t checksum = 0;
};

digest_difference digest_difference_of(const codeword& left, const codeword& right,
                                       const checksum_relation& shape) {
  const bool is_backward = shape.kind == checksum_relation::algorithm::backward_digest;
  const auto& fed_bytes = shape.reflected ? plain_bytes : reflected_bytes;
  polynomial data(std::max(left.covered.size(), right.covered.size()) / 8 + 1);
  for (const bytes_view bytes : {left.covered, right.covered})
    for (std::size_t i = 0; i < bytes.size(); ++i)
      data[i / 8] ^= std::uint64_t{fed_bytes[bytes[is_backward ? bytes.size() - 1 - i : i]]}
                     << i % 8 * 8;
  trim(data);
  const auto checksum = left.checksum ^ right.checksum;
  return {std::move(data), shape.reflected ? checksum : parser::reflect(checksum, shape.bits)};
}

void add_product(polynomial& sum, const polynomial& words, std::uint32_t factor) {
  sum.resize(std::max(sum.size(), words.size() + 1));
  for (; factor != 0; factor &= factor - 1) {
    const auto shift = static_cast<std::uint32_t>(std::countr_zero(factor));
    for (std::size_t i = 0; i < words.size(); ++i) {
      sum[i] ^= words[i] << shift;
      sum[i + 1] ^= words[i] >> 1U >> (63 - shift);
    }
  }
  trim(sum);
}

/// Subtracts the differences of a basis until no highest bit is shared. No data is left of one that follows from them.
void eliminate(digest_difference& difference, std::span<const digest_difference> basis) {
  const auto degree_of = [](const digest_difference& entry) { return bit_count(entry.data); };
  for (auto other = std::ranges::find(basis, degree_of(difference), degree_of);
       other != basis.end(); other = std::ranges::find(basis, degree_of(difference), degree_of)) {
    add_product(difference.data, other->data, 1);
    difference.checksum ^= other->checksum;
  }
}

/// Divides by x as often as possible.
void make_odd(polynomial& words) {
  words.erase(words.begin(), std::ranges::find_if(words, [](auto word) { return word != 0; }));
  if (words.empty()) return;
  const auto shift = static_cast<std::uint32_t>(std::countr_zero(words.front()));
  for (std::size_t i = 0; i < words.size(); ++i)
    words[i] = words[i] >> shift | (i + 1 < words.size() ? words[i + 1] << 1U << (63 - shift) : 0);
  trim(words);
}

/// Makes `multiple` the greatest odd divisor that it shares with the product of two differences.
void narrow(polynomial& multiple, const digest_difference& left, const digest_difference& right,
            std::int64_t& steps) {
  polynomial other;
  add_product(other, left.data, right.checksum);
  add_product(other, right.data, left.checksum);
  for (make_odd(other); !other.empty(); std::swap(multiple, other)) reduce(multiple, other, steps);
}

/// Returns the divisors of degree `bits`, without their highest bit. Parity bits, copies and chance leave further
/// factors in the multiple, of which 8 bits are tolerated.
std::vector<std::uint32_t> divisors_of(const polynomial& multiple, std::uint32_t bits) {
  std::vector<std::uint32_t> divisors;
  if (bit_count(multiple) <= bits || bit_count(multiple) > bits + 9) return divisors;
  const auto excess = bit_count(multiple) - bits - 1;
  for (std::uint64_t factor = 1ULL << excess | 1U; factor < 2ULL << excess; factor += 2) {
    auto rest = multiple.front();
    std::uint64_t quotient = 0;
    for (auto shift = bits + 1; shift-- > 0;) {
      const auto bit = rest >> (shift + excess) & 1U;
      rest ^= bit * factor << shift;
      quotient |= bit << shift;
    }
    if (rest == 0)
      divisors.push_back(static_cast<std::uint32_t>(quotient) & parser::all_ones(bits));
  }
  return divisors;
}

/// Linear equations in up to 32 unknown bits. An equation has its coefficients above its right side, which is bit 0.
class bit_equations {
 public:
  /// Returns false if the equation contradicts the others.
  bool add(std::uint64_t equation) {
    while (equation > 1) {
      auto& pivot = by_highest_[static_cast<std::size_t>(std::bit_width(equation)) - 2];
      if (pivot == 0) pivot = equation;
      equation ^= pivot;
    }
    return equation == 0;
  }

  /// Bits that the equations leave open are zero.
  [[nodiscard]] std::uint32_t solution() const {
    std::uint32_t bits = 0;
    for (std::uint32_t bit = 0; bit < by_highest_.size(); ++bit)
      bits |= static_cast<std::uint32_t>(std::popcount(by_highest_[bit] & (2ULL * bits + 1)) % 2)
              << bit;
    return bits;
  }

 private:
  std::array<std::uint64_t, 32> by_highest_{};
};

/// `rule` shifts left.
std::optional<std::uint32_t> solve_key(std::span<const digest_difference> basis,
                                       const checksum_relation& rule) {
  bit_equations equations;
  for (const auto& [data, checksum] : basis) {
    std::uint32_t term = 0;  // the digest with a key that has only the present bit
    for (auto bit = bit_count(data); bit-- > 0;)
      term = parser::next_key(rule, term) ^
             static_cast<std::uint32_t>(data[bit / 64] >> bit % 64 & 1U);
    std::array<std::uint64_t, 32> rows{};
    for (std::uint32_t bit = 0; bit < rule.bits; ++bit, term = parser::next_key(rule, term))
      for (std::uint32_t row = 0; row < rule.bits; ++row)
        rows[row] |= std::uint64_t{term >> row & 1U} << (bit + 1);
    for (std::uint32_t row = 0; row < rule.bits; ++row)
      if (!equations.add(rows[row] | (checksum >> row & 1U))) return std::nullopt;
  }
  return equations.solution();
}

std::vector<checksum_relation> digests_of(std::span<const digest_difference> basis,
                                          const polynomial& multiple, checksum_relation rule) {
  const auto as_written = [&](std::uint32_t value) {
    return rule.reflected ? value : parser::reflect(value, rule.bits);
  };
  std::vector<checksum_relation> rules;
  for (const auto divisor : divisors_of(multiple, rule.bits)) {
    const auto key =
        solve_key(basis, {.bits = rule.bits, .polynomial = divisor, .reflected = true});
    if (!key) continue;
    rule.polynomial = as_written(divisor);
    rule.init = as_written(*key);
    rules.push_back(rule);
  }
  return rules;
}

}  // namespace

std::vector<checksum_relation> solve_digest(std::span<const codeword> examples, std::size_t first,
                                            const checksum_relation& shape, std::int64_t& steps) {
  constexpr std::size_t max_differences = 8;
  constexpr std::int64_t steps_per_example = 100;
  // Two differences are used up by the generator and the key. The others must confirm 32 bits.
  const std::size_t min_differences = 2 + 32 / shape.bits;
  std::vector<digest_difference> basis;
  polynomial multiple;
  for (std::size_t i = 1; i < examples.size() && basis.size() < max_differences; ++i) {
    steps += steps_per_example;
    auto difference =
        digest_difference_of(examples[first], examples[(first + i) % examples.size()], shape);
    eliminate(difference, basis);
    if (difference.data.empty() && difference.checksum != 0) return {};
    if (difference.data.empty()) continue;
    for (const auto& other : basis) narrow(multiple, difference, other, steps);
    if (!multiple.empty() && bit_count(multiple) <= shape.bits) return {};
    basis.push_back(std::move(difference));
  }
  if (basis.size() < min_differences) return {};
  return digests_of(basis, multiple, shape);
}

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
