#include "actors/apps/discovery/pipeline/grammar/partition.hpp"

#include <algorithm>
#include <bit>
#include <cmath>
#include <numbers>

#include "actors/apps/discovery/pipeline/grammar/byte_class.hpp"
#include "actors/apps/discovery/pipeline/grammar/entropy.hpp"

namespace troupe::grammar {

namespace {

constexpr std::size_t properties_at_once = 4;

double sum_of_n_log_n(std::span<const std::uint32_t> counts) {
  double sum = 0;
  for (const auto count : counts) sum += n_log_n(count);
  return sum;
}

}  // namespace

partition::partition(std::vector<std::uint32_t> values) : group_of(std::move(values)) {
  // The used bits bound the values, and are faster to find than their maximum.
  std::uint32_t used_bits = 0;
  for (const auto value : group_of) used_bits |= value;
  std::vector<std::uint16_t> number_by_value(used_bits + std::size_t{1});  // the group plus 1
  group_sizes.resize(std::min(group_of.size(), number_by_value.size()));
  std::uint16_t groups = 0;
  for (auto& group : group_of) {
    auto& number = number_by_value[group];
    if (number == 0) number = ++groups;
    group = number - 1U;
    ++group_sizes[group];
  }
  group_sizes.resize(groups);
}

double partition::entropy() const {
  return entropy_bits(sum_of_n_log_n(group_sizes), group_of.size());
}

partition intersect(const partition& left, const partition& right) {
  auto pairs = right.group_of;
  for (std::size_t i = 0; i < pairs.size(); ++i)
    pairs[i] += left.group_of[i] * static_cast<std::uint32_t>(right.group_count());
  return partition(std::move(pairs));
}

layout_description::layout_description(std::span<const scope> scopes) {
  std::vector<partition> distinct;
  const auto add_property = [&](partition values, std::optional<std::uint32_t> offset) {
    if (values.group_count() < 2) return;
    total_nats_ += values.entropy() * std::numbers::ln2 * static_cast<double>(scopes.size());
    const auto same = std::ranges::find(distinct, values.group_of, &partition::group_of);
    properties_.push_back({static_cast<std::size_t>(same - distinct.begin()), offset});
    if (same == distinct.end()) distinct.push_back(std::move(values));
  };
  for (std::uint32_t offset = 0, end = std::min(max_size(scopes), 32U); offset < end; ++offset) {
    const auto class_at = [&](const scope& scope) {
      return offset < scope.size() ? byte_class_of(scope.bytes[offset]) : byte_class_count;
    };
    add_property(partition_by(scopes, class_at), offset);
  }
  add_property(partition_by(scopes, [](const scope& scope) { return scope.size() % 4096; }), {});
  add_property(
      partition_by(scopes, [](const scope& scope) { return std::bit_width(scope.size()); }), {});
  cost_count_ = distinct.size();
  const auto padded_count =
      (cost_count_ + properties_at_once - 1) / properties_at_once * properties_at_once;
  cell_offsets_.resize(scopes.size() * padded_count);
  for (std::size_t index = 0; index < padded_count; ++index) {
    const auto& values = distinct[std::min(index, cost_count_ - 1)];
    const auto lane = index % properties_at_once;
    for (std::size_t i = 0; i < scopes.size(); ++i)
      cell_offsets_[(index - lane) * scopes.size() + i * properties_at_once + lane] =
          static_cast<std::uint32_t>(row_size_ + values.group_of[i]);
    row_size_ += values.group_count();
  }
  added_nats_.push_back(std::log(static_cast<double>(scopes.size())) / 2);
  for (std::size_t size = 1; size < scopes.size(); ++size)
    added_nats_.push_back(n_log_n(size) - n_log_n(size + 1));
}

std::vector<double> layout_description::costs(const partition& groups) const {
  const auto count = groups.group_of.size();
  std::vector<std::uint32_t> cells(groups.group_count() * row_size_);
  std::vector<double> nats(cost_count_, sum_of_n_log_n(groups.group_sizes));
  // A count and a sum have to wait for those of the message before. So several properties, whose
  // cells are different, are taken side by side.
  for (std::size_t first = 0; first < nats.size(); first += properties_at_once) {
    std::array<double, properties_at_once> sums{};
    sums.fill(nats[first]);
    const auto* offsets = cell_offsets_.data() + first * count;
    for (const auto group : groups.group_of) {
      auto* row = cells.data() + group * row_size_;
      for (auto& sum : sums) sum += added_nats_[row[*offsets++]++];
    }
    std::copy_n(sums.begin(), std::min(sums.size(), nats.size() - first), &nats[first]);
  }
  return nats;
}

double layout_description::gain(std::span<const double> costs_before,
                                std::span<const double> costs_after,
                                std::optional<std::uint32_t> own_offset) const {
  double saved = 0;
  for (const auto& [cost_index, offset] : properties_) {
    if (offset && own_offset && *offset + 2 >= *own_offset && *offset <= *own_offset + 2) continue;
    saved += std::max(0.0, costs_before[cost_index] - costs_after[cost_index]);
  }
  return saved > 0 ? saved / total_nats_ : 0;
}

}  // namespace troupe::grammar
