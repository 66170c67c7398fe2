#include "actors/apps/discovery/pipeline/grammar/checksum_screen.hpp"

#include "actors/apps/discovery/pipeline/parser/checksums.hpp"

namespace troupe::grammar {

checksum_screen::checksum_screen(const checksum_examples& examples,
                                 std::span<const byte_range> ranges)
    : examples_(examples), ranges_(ranges) {
  for (const auto index : examples.screening_indices()) {
    for (const auto& [from, skip_at_end] : ranges) {
      const auto size = examples.covered(index, from, skip_at_end).size();
      if (size == 0) continue;
      polynomial_cost_ += 8 + size;
      sum_cost_ += 8 + size / 4;  // Sums take several bytes at a time.
    }
  }
}

checksum_screen::fitting_ranges checksum_screen::try_rule(const checksum_relation& rule) const {
  auto fitting =
      rule.kind == checksum_relation::algorithm::crc ? try_backwards(rule) : try_forwards(rule);
  if (rule.bits == 8) fitting[static_cast<std::size_t>(byte_order::little)].reset();
  return fitting;
}

checksum_screen::fitting_ranges checksum_screen::try_forwards(const checksum_relation& rule) const {
  const parser::checksum_function compute(rule);
  fitting_ranges fitting;
  for (const auto index : examples_.screening_indices()) {
    for (std::size_t i = 0; i < ranges_.size(); ++i) {
      const auto covered = examples_.covered(index, ranges_[i].from, ranges_[i].skip_at_end);
      if (covered.empty()) continue;
      const auto value = compute(covered);
      for (const auto order : {0U, 1U})
        if (value == examples_.stored(index)[order]) fitting[order].set(i);
    }
  }
  return fitting;
}

checksum_screen::fitting_ranges checksum_screen::try_backwards(const checksum_relation& crc) const {
  const crc_rewinder rewinder(crc);
  fitting_ranges fitting;
  for (const auto index : examples_.screening_indices()) {
    std::array<crc_rewinder::start_set, 2> starts;
    for (std::size_t i = 0; i < ranges_.size(); ++i) {
      const auto [from, skip_at_end] = ranges_[i];
      if (i == 0 || skip_at_end != ranges_[i - 1].skip_at_end)
        starts = rewinder.fitting_starts(examples_.covered(index, 0, skip_at_end),
                                         examples_.stored(index));
      for (const auto order : {0U, 1U})
        if (starts[order].test(from)) fitting[order].set(i);
    }
  }
  return fitting;
}

}  // namespace troupe::grammar
