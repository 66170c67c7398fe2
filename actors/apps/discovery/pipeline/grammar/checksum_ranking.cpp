#include "actors/apps/discovery/pipeline/grammar/checksum_ranking.hpp"

#include <algorithm>
#include <bitset>
#include <cmath>
#include <functional>
#include <set>
#include <tuple>

#include "actors/apps/discovery/pipeline/grammar/byte_class.hpp"
#include "actors/apps/discovery/pipeline/grammar/entropy.hpp"
#include "actors/apps/discovery/pipeline/parser/checksums.hpp"

namespace troupe::grammar {

namespace {

using rule_kind = checksum_relation::algorithm;

/// About 2^14 rules of the catalogue are tried, and a false find may have a chance of 2^-12.
constexpr double min_evidence_bits = 26;
/// The positions in the middle of a message, or in a part of a byte, are so much rarer than the others.
constexpr double rare_position_bits = 4;

bool is_of_nibbles(const checksum_relation& rule) {
  return rule.kind == rule_kind::nibble_sum || rule.kind == rule_kind::nibble_xor || rule.bits == 4;
}

/// Whether each bit of the data changes about half of the bits of the checksum, unlike in a sum.
bool mixes_bits(const checksum_relation& rule) {
  return parser::uncut(rule).kind == rule_kind::crc || parser::is_digest(rule);
}

/// Counts the bytes or nibbles, up to 64, in which the covered bytes of the examples differ.
std::size_t varying_columns(std::span<const codeword> examples, bool counts_nibbles) {
  std::bitset<64> low;
  std::bitset<64> high;
  const auto longest = examples.back().covered;
  for (const auto& example : examples) {
    for (std::size_t offset = 0; offset < example.covered.size(); ++offset) {
      const auto difference = example.covered[offset] ^ longest[offset];
      if (difference % 16 != 0) low.set(offset % low.size());
      if (difference / 16 != 0) high.set(offset % high.size());
    }
  }
  return counts_nibbles ? low.count() + high.count() : (low | high).count();
}

/// A byte or a nibble of the checksum.
struct checksum_part {
  std::uint32_t shift = 0;
  std::uint32_t mask = 0xff;
  bool may_differ_by_constant = false;  // as two counters do
};

/// Whether a part of the checksum varies, and is the same as a column of the examples or as its complement.
template <class Column>
bool follows(std::span<const codeword> matches, checksum_part part, Column column_of) {
  const auto value_of = [&](auto combine, const codeword& word) {
    return combine(word.checksum >> part.shift, column_of(word.covered)) & part.mask;
  };
  const auto is_constant = [&](auto combine) {
    const auto first = value_of(combine, matches.front());
    return std::ranges::all_of(
        matches, [&](const codeword& word) { return value_of(combine, word) == first; });
  };
  if (is_constant([](std::uint32_t own, std::uint32_t) { return own; })) return false;
  if (part.may_differ_by_constant)
    return is_constant(std::bit_xor{}) || is_constant(std::minus{}) || is_constant(std::plus{});
  return is_constant(std::bit_xor{}) && value_of(std::bit_xor{}, matches.front()) % part.mask == 0;
}

/// Tries each byte, counted from either end of the range. For a nibble it tries both halves.
bool follows_one_column(std::span<const codeword> matches, checksum_part part) {
  for (std::size_t offset = 0; offset < matches.front().covered.size(); ++offset) {
    for (std::uint32_t shift = 0; shift <= (part.mask == 15 ? 4U : 0U); shift += 4) {
      const auto from_start = [&](bytes_view bytes) {
        return std::uint32_t{bytes[offset]} >> shift;
      };
      const auto from_end = [&](bytes_view bytes) {
        return std::uint32_t{bytes[bytes.size() - 1 - offset]} >> shift;
      };
      if (follows(matches, part, from_start) || follows(matches, part, from_end)) return true;
    }
  }
  return false;
}

/// Counts the independent bits of a digest. They are fewer if the key shares a factor with the generator.
std::uint32_t independent_bits(const checksum_relation& digest) {
  std::vector<std::uint32_t> basis;
  for (auto key = digest.init;; key = parser::next_key(digest, key)) {
    auto rest = key;
    for (const auto known : basis) rest = std::min(rest, rest ^ known);
    if (rest == 0) return static_cast<std::uint32_t>(basis.size());
    basis.push_back(rest);
  }
}

/// The polynomial x^n + 1 only says that the field is the XOR or a copy of other bytes. Others without odd
/// powers are squares, which repeat after a few bytes. They fit bytes that are sent twice, so they are only
/// believed at the end of a message, and never in a digest. Nor is a key that reaches only half of the bits.
bool has_weak_polynomial(const checksum_relation& rule, const checksum_position& position) {
  if (parser::is_digest(rule))  // The generator of a key that shifts right is written reversed.
    return (rule.polynomial & (rule.reflected ? 0xaaaaaaaaU : 0x55555555U)) == 0 ||
           2 * independent_bits(rule) <= rule.bits;
  if (rule.kind != rule_kind::crc) return false;
  const bool is_square = (rule.polynomial & 0xaaaaaaaaU) == 0;
  return rule.polynomial == 1 || (is_square && (!position.in_trailer || position.is_inner));
}

/// Most rules turn zeros into zeros, or into their complement.
bool proves_nothing(const codeword& example, std::uint32_t bits) {
  return example.covered.empty() ||
         ((example.checksum == 0 || example.checksum == parser::all_ones(bits)) &&
          are_zeros(example.covered));
}

/// The examples in which a candidate holds.
struct agreement {
  std::vector<codeword> matches;  // without those that prove nothing
  std::set<std::uint32_t> values;
  std::size_t count = 0;
  std::size_t work_bytes = 0;
};

/// Stops without matches once half of the examples have failed.
agreement agreement_of(const checksum_examples& examples, const found_checksum& candidate) {
  const parser::checksum_function compute(candidate.rule);
  agreement out;
  for (std::size_t i = 0; i < examples.size(); ++i) {
    const auto example = examples.get(i, candidate.rule, candidate.order);
    out.work_bytes += example.covered.size();
    if (compute(example.covered) == example.checksum) {
      ++out.count;
      if (proves_nothing(example, candidate.rule.bits)) continue;
      out.matches.push_back(example);
      out.values.insert(example.checksum);
    } else if (2 * (i + 1 - out.count) >= examples.size()) {
      out.matches.clear();
      break;
    }
  }
  return out;
}

bool is_copy(const codeword& example) {
  return std::ranges::any_of(example.covered, [&](std::uint32_t byte) {
    return byte == example.checksum || (byte ^ 0xffU) == example.checksum;
  });
}

/// Some key of a digest copies a byte in one message type, and the generator is then free to fit another type.
/// Among more than 8 bytes, copies are too frequent by chance for half of the examples to prove that.
bool has_many_copies(std::span<const codeword> matches) {
  const auto copies = std::ranges::count_if(matches, is_copy);
  return (matches.back().covered.size() <= 8 ? 2 : 1) * copies >= std::ssize(matches);
}

/// A copy of a field, or its complement, would pass as the sum of bytes that are constant otherwise.
bool varies_too_little(std::span<const codeword> matches, const checksum_relation& rule,
                       bool is_plain_trailer) {
  if (is_of_nibbles(rule))
    return varying_columns(matches, true) < (is_plain_trailer ? 2U : 3U) ||
           follows_one_column(matches, {0, 15, true});
  for (std::uint32_t shift = 0; shift < rule.bits; shift += 8)
    if (follows_one_column(matches,
                           {shift, parser::all_ones(std::min(rule.bits, 8U)), !is_plain_trailer}))
      return true;
  const auto varying = varying_columns(matches, false);
  if (varying < 2 && std::ranges::all_of(matches, is_copy)) return true;
  if (parser::is_digest(rule)) return varying < 2 || has_many_copies(matches);
  // Among so many functions of one byte, some turn one counter into another.
  if (rule.kind == rule_kind::crc_byte) return varying < 2;
  return !mixes_bits(rule) && varying < (is_plain_trailer ? 1U : 3U);
}

/// A checksum usually stands behind its range, unless it is that of the Internet protocols.
bool is_at_usual_position(const checksum_relation& rule, const checksum_position& position) {
  return (position.in_trailer || position.is_inner) != (rule.kind == rule_kind::internet);
}

/// Where all bytes add up to a constant, each of them is the checksum of all others. The real one
/// varies most, and stands at the usual position.
bool is_term_of_constant_sum(const checksum_relation& rule, const checksum_position& position) {
  const bool is_sum = rule.kind == rule_kind::sum || rule.kind == rule_kind::nibble_sum;
  return !is_at_usual_position(rule, position) && rule.bits <= 8 && !mixes_bits(rule) &&
         rule.from <= position.distance && (!is_sum || rule.negated || rule.final_xor != 0);
}

/// Returns what one value of the checksum proves. Sums of few terms do not reach all values of their field.
double bits_of_value(const checksum_relation& rule) {
  if (mixes_bits(rule)) return parser::is_digest(rule) ? independent_bits(rule) : rule.bits;
  return is_of_nibbles(rule) ? 4 : std::min(rule.bits, 8U);
}

}  // namespace

std::size_t checksum_ranking::consider(const checksum_examples& examples, found_checksum candidate,
                                       double free_bits) {
  const auto& position = examples.position;
  auto& rule = candidate.rule;
  if (has_weak_polynomial(rule, position)) return 0;
  const auto [matches, values, count, work_bytes] = agreement_of(examples, candidate);
  if (matches.empty()) return work_bytes;
  if (varies_too_little(matches, rule,
                        free_bits == 0 && position.in_trailer && !position.is_inner) ||
      is_term_of_constant_sum(rule, position))
    return work_bytes;
  if (position.is_inner || position.partial_bits > 0) free_bits += rare_position_bits;
  const auto bits_to_name_misses =
      static_cast<double>(examples.size()) *
      entropy_bits(n_log_n(count) + n_log_n(examples.size() - count), examples.size());
  const auto value_count = static_cast<double>(values.size());
  const auto cost = free_bits + bits_to_name_misses;
  if (value_count * bits_of_value(rule) - cost < min_evidence_bits) return work_bytes;
  // Some bits of a checksum hold wherever all of it does, and in some damaged messages too.
  const auto explained_bits = static_cast<double>(count * rule.bits) - cost;
  const bool is_part = rule.bits < 8 || rule.kind == rule_kind::crc_byte;
  if (best_ && is_part && rule.bits < best_->rule.bits && explained_bits <= explained_bits_)
    return work_bytes;
  const auto plausibility = rule.bits - free_bits + std::log2(value_count) +
                            (is_at_usual_position(rule, position) ? 0.4 : 0) -
                            (position.written == checksum_relation::encoding::high_bits ? 1 : 0);
  if (best_ && std::tuple(count, plausibility) <= std::tuple(matches_, plausibility_))
    return work_bytes;
  rule.written = position.written;
  rule.ends_at_field = position.ends_range();
  best_ = candidate;
  matches_ = count;
  plausibility_ = plausibility;
  explained_bits_ = explained_bits;
  return work_bytes;
}

}  // namespace troupe::grammar
