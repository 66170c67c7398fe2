#include "actors/discovery/pipeline/grammar/rare_checksums.hpp"

#include <algorithm>
#include <array>
#include <optional>

#include "actors/discovery/pipeline/parser/checksum_catalogue.hpp"
#include "actors/discovery/pipeline/parser/checksums.hpp"

namespace troupe::grammar {

namespace {

constexpr std::size_t probe_count = 4;
using probe_values = std::array<std::uint32_t, probe_count>;

std::size_t probe_index(const checksum_examples& examples, std::size_t probe) {
  return (2 * probe + 1) * examples.size() / (2 * probe_count);
}

/// Returns the constant that three examples agree on, so that one may be damaged.
template <class Combine>
std::optional<std::uint32_t> agreed_constant(const probe_values& stored,
                                             const probe_values& computed, Combine combine) {
  probe_values constants{};
  std::ranges::transform(stored, computed, constants.begin(), combine);
  for (const auto constant : {constants[0], constants[1]})
    if (std::ranges::count(constants, constant) >= 3) return constant;
  return std::nullopt;
}

probe_values stored_in_probes(const checksum_examples& examples, byte_order order) {
  probe_values values{};
  for (std::size_t probe = 0; probe < probe_count; ++probe)
    values[probe] = examples.stored(probe_index(examples, probe))[static_cast<std::size_t>(order)];
  return values;
}

probe_values computed_in_probes(const checksum_examples& examples,
                                const parser::checksum_function& compute, byte_range range,
                                std::size_t& work_bytes) {
  probe_values values{};
  for (std::size_t probe = 0; probe < probe_count; ++probe) {
    const auto covered =
        examples.covered(probe_index(examples, probe), range.from, range.skip_at_end);
    values[probe] = compute(covered);
    work_bytes += 8 + covered.size();
  }
  return values;
}

std::vector<checksum_relation> rare_sums_of(std::uint32_t bits) {
  using enum checksum_relation::algorithm;
  std::vector<checksum_relation> rules;
  if (bits == 4 || bits == 8)
    rules = {{.kind = nibble_sum, .bits = bits},
             {.kind = nibble_sum, .bits = bits, .reflected = true}};
  if (bits == 4) rules.push_back({.kind = nibble_xor, .bits = bits});
  if (bits <= 8) rules.push_back({.kind = sum, .bits = bits, .reflected = bits == 8});
  return rules;
}

/// Adds the rule with each initial value that fits, as it is and negated.
void add_sum_guesses(checksum_guesses& out, found_checksum candidate, const probe_values& stored,
                     const probe_values& computed) {
  auto& rule = candidate.rule;
  const bool is_xor = rule.kind == checksum_relation::algorithm::nibble_xor;
  const auto number = [&](std::uint32_t value) {
    return rule.reflected ? parser::reflect(value, rule.bits) : value;
  };
  const auto initial_value = [&](std::uint32_t checksum, std::uint32_t sum) {
    if (is_xor) return checksum ^ sum;
    return ((rule.negated ? 0 - number(checksum) : number(checksum)) - number(sum)) &
           parser::all_ones(rule.bits);
  };
  for (const bool negated : {false, true}) {
    rule.negated = negated && !is_xor;
    const auto init = agreed_constant(stored, computed, initial_value);
    if (!init) continue;
    rule.init = *init;
    out.list.push_back({candidate, *init == 0 ? 0.0 : rule.bits});
  }
}

void add_crc_guesses(checksum_guesses& out, const checksum_examples& examples,
                     checksum_relation rule, std::span<const byte_range> ranges) {
  const parser::checksum_function compute(rule);
  for (const auto range : ranges) {
    const auto computed = computed_in_probes(examples, compute, range, out.work_bytes);
    for (const auto order : std::span(both_orders).first(rule.bits == 8 ? 1 : 2)) {
      const auto constant =
          agreed_constant(stored_in_probes(examples, order), computed, std::bit_xor{});
      if (!constant) continue;
      rule.from = range.from;
      rule.skip_at_end = range.skip_at_end;
      rule.final_xor = *constant;
      // Bytes that give this constant are a likelier reason than any constant.
      const auto free_bits =
          parser::name_with_unsent_bytes(rule) ? 8U * rule.unsent_zeros : rule.bits + 2;
      out.list.push_back({{examples.position, order, rule}, static_cast<double>(free_bits)});
    }
  }
}

}  // namespace

checksum_guesses guess_rare_sums(const checksum_examples& examples,
                                 std::span<const byte_range> ranges) {
  constexpr std::size_t max_ranges = 10;
  checksum_guesses out;
  const auto stored = stored_in_probes(examples, byte_order::big);
  for (auto rule : rare_sums_of(examples.position.bits())) {
    const parser::checksum_function compute(rule);
    for (const auto range : ranges.first(std::min(ranges.size(), max_ranges))) {
      rule.from = range.from;
      rule.skip_at_end = range.skip_at_end;
      const auto computed = computed_in_probes(examples, compute, range, out.work_bytes);
      add_sum_guesses(out, {examples.position, byte_order::big, rule}, stored, computed);
    }
  }
  return out;
}

checksum_guesses guess_unsent_bytes(const checksum_examples& examples,
                                    std::span<const byte_range> ranges) {
  constexpr std::size_t max_ranges = 5;
  checksum_guesses out;
  for (const auto& entry : parser::checksum_catalogue()) {
    auto rule = entry.rule;
    if (rule.kind != checksum_relation::algorithm::crc || rule.bits != examples.position.bits())
      continue;
    rule.final_xor = 0;
    for (rule.unsent_zeros = 1; rule.unsent_zeros <= std::max(2U, rule.bits / 8);
         ++rule.unsent_zeros)
      add_crc_guesses(out, examples, rule, ranges.first(std::min(ranges.size(), max_ranges)));
  }
  return out;
}

}  // namespace troupe::grammar
