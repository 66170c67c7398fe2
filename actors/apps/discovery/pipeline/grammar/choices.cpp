#include "actors/apps/discovery/pipeline/grammar/choices.hpp"

#include <algorithm>
#include <cmath>
#include <map>
#include <string>

#include "actors/apps/discovery/pipeline/grammar/entropy.hpp"
#include "actors/apps/discovery/pipeline/grammar/partition.hpp"

namespace troupe::grammar {

namespace {

// Chosen by hand; no measurement is recorded.
constexpr std::size_t max_cases = 24;
constexpr std::size_t min_case_size = 2;  // scopes, on average
constexpr std::uint32_t max_width = 4;    // bytes

struct size_table {
  std::map<std::string, std::map<std::uint32_t, std::size_t>> sizes;  // by value
  double nats = 0;  // to describe the sizes if the value is known
  double cells = 0;
};

size_table tabulate(std::span<const scope> scopes, const placed_field& field) {
  size_table out;
  for (const auto& scope : scopes) {
    const auto value = scope.bytes.subspan(field.offset, field.width);
    out.sizes[std::string(value.begin(), value.end())][scope.size()] += 1;
    if (out.sizes.size() > max_cases) break;
  }
  for (const auto& [value, sizes] : out.sizes) {
    std::size_t sum = 0;
    for (const auto& [size, count] : sizes) {
      sum += count;
      out.nats -= n_log_n(count);
      out.cells += 1;
    }
    out.nats += n_log_n(sum);
  }
  return out;
}

}  // namespace

std::optional<std::uint32_t> find_selecting_byte(std::span<const scope> scopes) {
  const auto subset = subsample(scopes, 128);
  const layout_description layout(subset);
  const auto costs = layout.costs(partition_by(subset, [](const scope&) { return 0; }));
  double best_gain = 0.05;
  std::optional<std::uint32_t> best;
  for (std::uint32_t offset = 0, end = std::min(min_size(scopes), 32U); offset < end; ++offset) {
    const auto groups =
        partition_by(subset, [&](const scope& scope) { return scope.bytes[offset]; });
    if (groups.group_count() < 2 || groups.group_count() > subset.size() / 3) continue;
    if (const auto gain = layout.gain(costs, layout.costs(groups), offset); gain > best_gain) {
      best_gain = gain;
      best = offset;
    }
  }
  return best;
}

std::optional<placed_field> find_choice(std::span<const scope> scopes,
                                        std::span<const placed_field> fields) {
  if (scopes.size() < 4) return std::nullopt;
  const auto unknown = tabulate(scopes, {0, 0, 0});
  const double cell = 0.5 * std::log(static_cast<double>(scopes.size()));
  double best = 0;
  std::optional<placed_field> found;
  for (const auto& candidate : fields) {
    if (candidate.width == 0 || candidate.width > max_width) continue;
    const auto known = tabulate(scopes, candidate);
    if (known.sizes.size() < 2 || known.sizes.size() > max_cases) continue;
    if (known.sizes.size() * min_case_size > scopes.size()) continue;
    const double gain = unknown.nats - known.nats - cell * static_cast<double>(known.sizes.size());
    if (gain > best) {
      best = gain;
      found = candidate;
    }
  }
  return found;
}

}  // namespace troupe::grammar
