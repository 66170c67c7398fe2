#include "actors/discovery/pipeline/grammar/checksum_search.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <bitset>
#include <cmath>
#include <set>
#include <tuple>

#include "actors/discovery/pipeline/grammar/checksum_screen.hpp"
#include "actors/discovery/pipeline/grammar/crc_algebra.hpp"
#include "actors/discovery/pipeline/grammar/entropy.hpp"
#include "actors/discovery/pipeline/parser/checksum_catalogue.hpp"
#include "actors/discovery/pipeline/parser/checksums.hpp"

namespace troupe::grammar {

namespace {

using algorithm = checksum_relation::algorithm;

constexpr std::size_t max_examples = 40;
constexpr std::uint32_t max_skipped_bytes = 12;  // before the range of a checksum in a trailer
/// About 2^14 rules of the catalogue are tried, and a false find may have a chance of 2^-12.
constexpr double min_evidence_bits = 26;

static_assert(max_skipped_bytes + 4 <= checksum_screen::max_ranges, "the ranges of a trailer");

std::vector<byte_range> likely_ranges(const checksum_position& position, std::uint32_t end_mark) {
  std::vector<byte_range> ranges;
  if (position.in_trailer) {
    for (std::uint32_t from = 0; from <= max_skipped_bytes; ++from)
      ranges.push_back({from, position.distance});
    // A mark such as the '*' of NMEA can stand between the range and its checksum.
    for (const auto from : {0U, 1U, 2U}) ranges.push_back({from, position.distance + 1});
    return ranges;
  }
  const auto end = position.distance + position.width;
  for (const auto from : {end, 0U, end + 1, end + 2, end + 4}) ranges.push_back({from, 0});
  if (end_mark > 0) ranges.push_back({end, end_mark});
  return ranges;
}

/// Counts the offsets, up to 64, at which the covered bytes of the examples differ.
std::size_t varying_columns(std::span<const codeword> examples) {
  std::bitset<64> varies;
  const auto longest = examples.back().covered;
  for (const auto& example : examples)
    for (std::size_t offset = 0; offset < example.covered.size(); ++offset)
      if (example.covered[offset] != longest[offset]) varies.set(offset % varies.size());
  return varies.count();
}

/// Whether two neighbours have the same size. Only such codewords tell anything about a polynomial.
bool have_equal_sizes(std::span<const codeword> codewords) {
  const auto size_of = [](const codeword& word) { return word.covered.size(); };
  return std::ranges::adjacent_find(codewords, {}, size_of) != codewords.end();
}

bool is_copy(const codeword& example) {
  return std::ranges::any_of(example.covered, [&](std::uint32_t byte) {
    return byte == example.checksum || (byte ^ 0xffU) == example.checksum;
  });
}

/// A copy of a field, or its complement, would pass as the sum of bytes that are constant otherwise.
bool varies_too_little(std::span<const codeword> matches, bool is_sum, bool is_catalogued_trailer) {
  const auto varying = varying_columns(matches);
  if (varying < 2 && std::ranges::all_of(matches, is_copy)) return true;
  return is_sum && varying < (is_catalogued_trailer ? 1U : 3U);
}

/// A checksum usually stands in the trailer, unless it is that of the Internet protocols.
bool is_at_usual_position(const checksum_relation& rule, const checksum_position& position) {
  return position.in_trailer != (rule.kind == algorithm::internet);
}

/// Where all bytes add up to a constant, each of them is the checksum of all others. The real one
/// varies most, and stands at the usual position.
bool is_term_of_constant_sum(const checksum_relation& rule, const checksum_position& position) {
  return !is_at_usual_position(rule, position) && rule.bits == 8 && rule.kind != algorithm::crc &&
         rule.from <= position.distance &&
         (rule.kind != algorithm::sum || rule.negated || rule.final_xor != 0);
}

class checksum_search {
 public:
  checksum_search(std::vector<bytes_view> messages, const work_context& work)
      : messages_(std::move(messages)), stop_(work.stop) {
    // A byte takes 1 to 2 ns.
    constexpr std::array<std::int64_t, 3> bytes_by_effort{50'000, 200'000, 4'000'000};
    constexpr std::int64_t thorough_bytes = 400'000'000;
    stage_budget_ = work.thorough_checksum_search
                        ? thorough_bytes
                        : bytes_by_effort.at(static_cast<std::size_t>(work.effort));
    constexpr std::int64_t passes_for_catalogue = 4000;  // rules times ranges, in a trailer
    if (work.effort == quality_mode::accurate && !messages_.empty())
      stage_budget_ += passes_for_catalogue * std::ssize(messages_[messages_.size() / 2]);
  }

  std::optional<found_checksum> run() {
    const auto positions = checksum_positions(messages_);
    const auto end_mark = end_mark_size(messages_);
    std::ranges::stable_sort(messages_, {}, &bytes_view::size);
    for (const auto stage : {&checksum_search::try_sums, &checksum_search::try_known_crcs,
                             &checksum_search::try_unknown}) {
      // Unknown rules are rare, and get what the catalogue has left over.
      if (stage != &checksum_search::try_unknown) budget_bytes_ = stage_budget_;
      for (const auto& position : positions) {
        if (is_exhausted()) break;
        ranges_ = likely_ranges(position, end_mark);
        (this->*stage)(checksum_examples(messages_, position));
      }
      if (std::get<0>(best_rank_) * 10 >= messages_.size() * 9 + 1) break;
    }
    return best_;
  }

 private:
  [[nodiscard]] bool is_exhausted() const { return budget_bytes_ < 0 || stop_.stop_requested(); }
  void spend(std::size_t bytes) { budget_bytes_ -= static_cast<std::int64_t>(bytes); }

  void try_sums(const checksum_examples& examples) { try_catalogue(examples, false); }

  void try_known_crcs(const checksum_examples& examples) {
    if (examples.looks_like_crc()) try_catalogue(examples, true);
  }

  void try_catalogue(const checksum_examples& examples, bool crcs) {
    const checksum_screen screen(examples, ranges_);
    for (const auto& entry : parser::checksum_catalogue())
      if (entry.rule.bits == examples.position.bits() &&
          (entry.rule.kind == algorithm::crc) == crcs)
        try_ranges(screen, entry.rule, 0);
  }

  void try_unknown(const checksum_examples& examples) {
    const auto bits = examples.position.bits();
    const bool looks_like_crc = examples.looks_like_crc();
    if (bits == 8 && looks_like_crc) try_short_polynomials(examples);
    const bool may_be_sum = examples.position.in_trailer && bits <= 16;
    const auto orders = std::span(both_orders).first(std::min(bits / 8, 2U));
    for (const auto& range : ranges_) {
      for (const auto order : orders) {
        if (is_exhausted()) return;
        const found_checksum candidate{
            examples.position,
            order,
            {.from = range.from, .skip_at_end = range.skip_at_end, .bits = bits}};
        if (may_be_sum) solve_sums(examples, candidate);
        if (looks_like_crc) solve_crcs(examples, candidate);
      }
    }
  }

  /// Polynomials of 8 bits are so few that all are tried. This needs no messages of equal size.
  void try_short_polynomials(const checksum_examples& examples) {
    constexpr double free_bits =
        6;  // there are 2^6 times more of these rules than in the catalogue
    const checksum_screen screen(
        examples, std::span(ranges_).first(examples.position.in_trailer ? ranges_.size() : 1));
    for (std::uint32_t polynomial = 3; polynomial < 256; polynomial += 2) {
      for (const auto init : {0U, 0xffU}) {
        for (const auto& [kind, reflected] :
             {std::pair{algorithm::crc, false}, {algorithm::crc, true}, {algorithm::shift, false}})
          try_ranges(screen,
                     {.kind = kind, .polynomial = polynomial, .init = init, .reflected = reflected},
                     free_bits);
      }
    }
  }

  /// Tries sums and XOR with any constant.
  void solve_sums(const checksum_examples& examples, const found_checksum& plain) {
    const auto example = examples.get(examples.screening_indices()[0], plain.rule, plain.order);
    const auto mask = parser::all_ones(plain.rule.bits);
    const auto sum = parser::checksum_function(plain.rule)(example.covered);
    std::array variants{plain, plain, plain, plain};
    variants[0].rule.init = (example.checksum - sum) & mask;
    variants[1].rule.negated = true;
    variants[1].rule.init = (0 - example.checksum - sum) & mask;
    variants[2].rule.final_xor = example.checksum ^ sum;
    variants[3].rule.kind = algorithm::exclusive_or;
    variants[3].rule.init =
        (example.checksum ^ parser::checksum_function(variants[3].rule)(example.covered)) & 0xffU;
    // With a free constant, 16 bits would also fit a sum of 8 bits beside a constant byte.
    for (const auto& variant : variants) verify(examples, variant, plain.rule.bits == 8 ? 8 : 32);
  }

  void solve_crcs(const checksum_examples& examples, found_checksum candidate) {
    constexpr std::size_t max_solved_bytes = 2048;  // Euclid's algorithm takes quadratic time
    // The budget is charged for a message of the median size. But where only long messages have equal sizes,
    // the algorithm works on these, so its steps have a limit of their own. It is twice as high, so that the
    // budget ends first in the usual case. A call that has begun is finished.
    if (euclid_steps_ > 2 * stage_budget_) return;
    auto& rule = candidate.rule;
    rule.kind = algorithm::crc;
    std::vector<codeword> codewords;
    for (std::size_t i = 0; i < examples.size(); ++i)
      codewords.push_back(examples.get(i, rule, candidate.order));
    std::erase_if(codewords,
                  [](const codeword& word) { return word.covered.size() > max_solved_bytes; });
    if (codewords.empty()) return;
    const auto middle = codewords.size() / 2;
    const bool first_half_has_pairs = have_equal_sizes(std::span(codewords).first(middle + 1));
    for (const bool reflected : {false, true}) {
      rule.reflected = reflected;
      const auto size = codewords[middle].covered.size();
      spend(size * (size + 100));
      auto polynomial = solve_polynomial(codewords, rule.bits, reflected, euclid_steps_);
      // A damaged message among the first ones spoils the common divisor. Without pairs among these, a
      // second attempt would repeat the first.
      if (!polynomial && first_half_has_pairs)
        polynomial = solve_polynomial(std::span(codewords).subspan(middle), rule.bits, reflected,
                                      euclid_steps_);
      // The polynomial x^n + 1 only says that the field is the XOR or a copy of other bytes.
      if (!polynomial || *polynomial == 1) continue;
      rule.polynomial = *polynomial;
      for (const auto index : examples.screening_indices())
        solve_constants(examples, candidate, examples.get(index, rule, candidate.order));
    }
  }

  /// Tries the CRC with a usual final XOR and any initial value, and the other way round.
  void solve_constants(const checksum_examples& examples, found_checksum candidate,
                       const codeword& example) {
    auto& rule = candidate.rule;
    const auto ones = parser::all_ones(rule.bits);
    for (const auto usual : {0U, ones}) {
      rule.final_xor = usual;
      rule.init = crc_rewinder(rule).solve_init(example);
      verify(examples, candidate, (rule.init == 0 || rule.init == ones ? 1 : 2) * rule.bits);
      rule.init = usual;
      rule.final_xor ^= parser::checksum_function(rule)(example.covered) ^ example.checksum;
      verify(examples, candidate, 2 * rule.bits + 1);
    }
  }

  void try_ranges(const checksum_screen& screen, checksum_relation rule, double free_bits) {
    if (is_exhausted()) return;
    spend(screen.cost_of(rule));
    const auto fitting = screen.try_rule(rule);
    if (fitting[0].none() && fitting[1].none()) return;
    for (std::size_t i = 0; i < screen.ranges().size(); ++i) {
      rule.from = screen.ranges()[i].from;
      rule.skip_at_end = screen.ranges()[i].skip_at_end;
      for (const auto order : both_orders)
        if (fitting[static_cast<std::size_t>(order)][i])
          verify(screen.examples(), {screen.examples().position, order, rule}, free_bits);
    }
  }

  /// Checks a candidate in all examples and keeps it if it is the best so far. `free_bits` is the
  /// size of the parameters that were fitted to the examples.
  void verify(const checksum_examples& examples, found_checksum candidate, double free_bits) {
    auto& rule = candidate.rule;
    const parser::checksum_function compute(rule);
    std::vector<codeword> matches;
    std::set<std::uint32_t> values;
    for (std::size_t i = 0; i < examples.size(); ++i) {
      const auto example = examples.get(i, rule, candidate.order);
      spend(example.covered.size());
      if (compute(example.covered) == example.checksum) {
        matches.push_back(example);
        values.insert(example.checksum);
      } else if (2 * (i + 1 - matches.size()) >= examples.size()) {
        return;
      }
    }
    const bool is_sum = rule.kind != algorithm::crc;
    if (varies_too_little(matches, is_sum, free_bits == 0 && examples.position.in_trailer)) return;
    const auto bits_to_name_misses =
        static_cast<double>(examples.size()) *
        entropy_bits(n_log_n(matches.size()) + n_log_n(examples.size() - matches.size()),
                     examples.size());
    const auto value_count = static_cast<double>(values.size());
    if (value_count * (is_sum ? 8 : rule.bits) - free_bits - bits_to_name_misses <
        min_evidence_bits)
      return;
    if (is_term_of_constant_sum(rule, examples.position)) return;
    const bool is_usual = is_at_usual_position(rule, examples.position);
    const std::tuple rank{matches.size(),
                          rule.bits - free_bits + std::log2(value_count) + (is_usual ? 0.4 : 0)};
    if (best_ && rank <= best_rank_) return;
    rule.written = examples.position.written;
    best_ = candidate;
    best_rank_ = rank;
  }

  std::vector<bytes_view> messages_;
  std::stop_token stop_;
  std::int64_t stage_budget_ = 0;  // bytes
  std::int64_t budget_bytes_ = 0;
  std::int64_t euclid_steps_ = 0;
  std::vector<byte_range> ranges_;  // of the position that is being tried
  std::optional<found_checksum> best_;
  std::tuple<std::size_t, double> best_rank_;  // matching examples, and then plausibility
};

std::size_t count_holding(const found_checksum& checksum, std::span<const scope> messages) {
  return static_cast<std::size_t>(std::ranges::count_if(
      messages, [&](const scope& message) { return checksum.holds_in(message.bytes); }));
}

}  // namespace

bool found_checksum::holds_in(bytes_view message) const {
  const auto offset = position.offset_in(message.size());
  if (!offset) return false;
  const auto stored =
      parser::stored_checksum(rule.written, message.subspan(*offset, position.width), order);
  return stored && stored == parser::expected_checksum(rule, message, *offset, position.width);
}

std::optional<found_checksum> find_checksum(std::span<const scope> messages,
                                            const work_context& work) {
  std::vector<bytes_view> examples;
  for (const auto& message : subsample_runs(without_duplicates(messages), max_examples))
    examples.push_back(message.bytes);
  return checksum_search(std::move(examples), work).run();
}

std::optional<found_checksum> adapt_checksum(found_checksum checksum,
                                             std::span<const scope> messages) {
  const auto subset = subsample(messages, 16);
  const auto holds = [&] {
    return !subset.empty() && 2 * count_holding(checksum, subset) >= subset.size();
  };
  if (holds()) return checksum;
  // One of a dozen ranges would too often fit a single byte by chance.
  if (checksum.rule.bits * distinct_contents(subset, 3) < 16) return std::nullopt;
  for (checksum.rule.from = 0; checksum.rule.from <= max_skipped_bytes; ++checksum.rule.from)
    if (holds()) return checksum;
  return std::nullopt;
}

field describe_checksum(const found_checksum& checksum, std::span<const scope> messages) {
  const auto subset = subsample(messages, 256);
  field out;
  out.name = "checksum";
  out.kind = field_kind::checksum;
  out.size.bytes = checksum.position.width;
  out.order = checksum.order;
  out.sums = checksum.rule;
  if (checksum.rule.written == checksum_relation::encoding::hex)
    out.number.written = number_format::digits::hex;
  out.confidence = 0.99;
  out.evidence = {concat(
      {"right in ", ratio_text(count_holding(checksum, subset), subset.size()), " messages"})};
  return out;
}

}  // namespace troupe::grammar
