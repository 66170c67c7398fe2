#include "actors/modules/rollouts/answer_tally.hpp"

#include <algorithm>
#include <bit>
#include <utility>

namespace troupe::rollouts {
namespace {

constexpr std::uint32_t float_sign = 1U << 31U;
constexpr std::uint32_t rounded_bits = 32 - value_histogram::max_shift;

void add_to_arm(std::vector<field_counts>& arms, std::size_t arm, const field_counts& part) {
  if (arms.size() <= arm) arms.resize(arm + 1);
  arms[arm].add(part);
}

// A field that stays in the sum of all nodes was never dropped by any, so its counts are complete.
void drop_innermost_fields(answer_tally& tally) {
  if (tally.fields.size() <= answer_tally::max_fields) return;
  tally.has_more_fields = true;
  std::vector<std::pair<std::ptrdiff_t, std::string>> ranked;
  ranked.reserve(tally.fields.size());
  for (const auto& [path, arms] : tally.fields)
    ranked.emplace_back(std::ranges::count(path, '.'), path);
  std::ranges::sort(ranked);
  for (std::size_t rank = answer_tally::max_fields; rank < ranked.size(); ++rank)
    tally.fields.erase(ranked[rank].second);
}

}  // namespace

// It rounds to the nearest, so that 0.9999999 and 1 share a bin.
void value_histogram::add(double value) {
  const auto bits =
      std::bit_cast<std::uint32_t>(static_cast<float>(std::clamp(value, -1e38, 1e38)));
  const std::uint32_t ordered = (bits & float_sign) != 0 ? 0U - bits : bits | float_sign;
  ++bins[((ordered + (1U << (rounded_bits - 1))) >> rounded_bits) >> shift];
  coarsen(shift);
}

void value_histogram::add(const value_histogram& other) {
  coarsen(other.shift);
  for (const auto& [bin, count] : other.bins) bins[bin >> (shift - other.shift)] += count;
  coarsen(shift);
}

void value_histogram::coarsen(std::uint32_t min_shift) {
  for (; shift < min_shift || (bins.size() > max_bins && shift < max_shift); ++shift) {
    for (const auto& [bin, count] : std::exchange(bins, {})) bins[bin / 2] += count;
  }
}

double value_histogram::lower_edge(std::uint32_t bin) const noexcept {
  const std::uint32_t ordered = (bin << shift) << rounded_bits;
  return static_cast<double>(
      std::bit_cast<float>((ordered & float_sign) != 0 ? ordered ^ float_sign : 0U - ordered));
}

void field_counts::add(const field_counts& other) {
  present += other.present;
  with_nulls += other.with_nulls;
  only_nulls += other.only_nulls;
  for (const auto& [label, count] : other.types) types[label] += count;
  for (const auto& [label, count] : other.classes) classes[label] += count;
  for (const auto& [measure, histogram] : other.measures) measures[measure].add(histogram);
}

void answer_tally::add(std::size_t arm, const answer_profile& answer) {
  for (const auto& [path, part] : answer) add_to_arm(fields[path], arm, part);
  drop_innermost_fields(*this);
}

void answer_tally::add(const answer_tally& other) {
  has_more_fields |= other.has_more_fields;
  for (const auto& [path, arms] : other.fields) {
    for (std::size_t arm = 0; arm < arms.size(); ++arm) add_to_arm(fields[path], arm, arms[arm]);
  }
  drop_innermost_fields(*this);
}

const field_counts& answer_tally::counts(const std::string& path, std::size_t arm) const {
  static const field_counts absent;
  const auto found = fields.find(path);
  return found != fields.end() && arm < found->second.size() ? found->second[arm] : absent;
}

bool is_within_fields(const std::string& path, const std::vector<std::string>& fields) {
  return std::ranges::any_of(fields, [&](const std::string& field) {
    return path.starts_with(field) &&
           (path == field || path[field.size()] == '.' || path[field.size()] == '[');
  });
}

}  // namespace troupe::rollouts
