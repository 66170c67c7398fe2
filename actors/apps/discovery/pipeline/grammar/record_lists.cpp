#include "actors/apps/discovery/pipeline/grammar/record_lists.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <limits>
#include <numeric>
#include <set>
#include <vector>

#include "actors/apps/discovery/pipeline/grammar/byte_class.hpp"

namespace troupe::grammar {

namespace {

constexpr double min_evidence = 4.0;  // nats; a chance of less than 2 in 100
// The sizes of aligned strings and numbers differ by multiples of 2 and 4 bytes too. So telling the
// positions of a record apart must save a quarter of the description. With a tenth the F1 of pim
// fell by 0.06 and that of afs_rx by 0.03.
constexpr double max_cost_ratio = 0.75;
// Chosen by hand; no measurement is recorded.
constexpr std::uint32_t max_record_bytes = 256;
constexpr std::uint32_t last_begin = 128;
constexpr std::size_t max_scopes = 128;
constexpr std::size_t class_count = 6;
using class_histogram = std::array<double, class_count>;

std::size_t class_of(std::uint8_t byte) {
  static constexpr auto classes = byte_class_table({1, 0x08, 0x20, 0x7f, 0xff});
  return classes[byte];
}

/// Returns the nats to describe these classes, including their frequencies (half a logarithm each).
double cost_of(const class_histogram& counts) {
  double sum = 0;
  double nats = 0;
  for (const auto count : counts) {
    sum += count;
    if (count > 0) nats -= count * std::log(count);
  }
  if (sum == 0) return 0;
  return nats + sum * std::log(sum) +
         0.5 * static_cast<double>(class_count - 1) * std::log(sum + 1);
}

/// The classes of the bytes in records: of all together, and of each position in a record.
struct record_histograms {
  class_histogram all{};
  std::vector<class_histogram> positions;
};

record_histograms histograms_of(std::span<const scope> scopes, std::uint32_t begin,
                                std::uint32_t size) {
  record_histograms out{{}, std::vector<class_histogram>(size, class_histogram{})};
  for (const auto& scope : scopes) {
    std::uint32_t position = 0;
    for (auto offset = begin; offset < scope.size(); ++offset) {
      out.positions[position][class_of(scope.bytes[offset])] += 1;
      if (++position == size) position = 0;
    }
  }
  for (const auto& position : out.positions)
    std::ranges::transform(out.all, position, out.all.begin(), std::plus{});
  return out;
}

/// Takes the first record of each scope out of the histograms. The records begin at `begin`.
void remove_first_records(record_histograms& records, std::span<const scope> scopes,
                          std::uint32_t begin) {
  for (const auto& scope : scopes) {
    for (auto offset = begin; auto& position : records.positions) {
      const auto byte_class = class_of(scope.bytes[offset++]);
      position[byte_class] -= 1;
      records.all[byte_class] -= 1;
    }
  }
}

double cost_of(const record_histograms& records) {
  double nats = 0;
  for (const auto& position : records.positions) nats += cost_of(position);
  return nats;
}

/// Returns the cost of each column in [0, end), as if it stood before the records.
std::vector<double> column_costs(std::span<const scope> scopes, std::uint32_t end) {
  std::vector<class_histogram> counts(end, class_histogram{});
  for (const auto& scope : scopes) {
    for (std::uint32_t offset = 0; offset < end; ++offset)
      counts[offset][class_of(scope.bytes[offset])] += 1;
  }
  std::vector<double> out;
  out.reserve(counts.size());
  for (const auto& column : counts) out.push_back(cost_of(column));
  return out;
}

/// Finds the size of the records in a part whose length is known to begin at `begin`.
std::optional<record_list> find_period(std::span<const scope> scopes, std::uint32_t begin,
                                       std::uint32_t sizes) {
  std::uint32_t step = 0;
  for (const auto& scope : scopes) step = std::gcd(step, scope.size() - begin);
  const auto subset = subsample(scopes, max_scopes);
  for (std::uint32_t size = 2; size <= step; ++size) {
    if (step % size != 0) continue;
    if (const auto records = histograms_of(subset, begin, size);
        cost_of(records) <= max_cost_ratio * cost_of(records.all))
      return record_list{begin, size, sizes};
  }
  return std::nullopt;
}

/// Finds a byte that gives the number or the bytes of records, which begin at most four bytes behind it.
std::optional<record_list> find_counted_records(std::span<const scope> scopes,
                                                std::uint32_t sizes) {
  std::optional<record_list> by_length;
  const auto [shortest, longest] = std::ranges::minmax(scopes, {}, &scope::size);
  for (std::uint32_t offset = 0; offset < std::min(shortest.size(), last_begin); ++offset) {
    if (longest.bytes[offset] <= shortest.bytes[offset]) continue;
    const auto record_size =
        (longest.size() - shortest.size()) /
        static_cast<std::uint32_t>(longest.bytes[offset] - shortest.bytes[offset]);
    const auto begin = shortest.size() - record_size * shortest.bytes[offset];
    if (record_size == 0 || record_size > max_record_bytes || begin <= offset ||
        begin > offset + (record_size == 1 ? 1 : 5))
      continue;
    const auto fits = [&](const scope& scope) {
      return scope.size() == begin + record_size * scope.bytes[offset];
    };
    if (!std::ranges::all_of(scopes, fits)) continue;
    if (record_size > 1) return record_list{begin, record_size, sizes};
    by_length = find_period(scopes, begin, sizes);
  }
  return by_length;
}

}  // namespace

std::optional<record_list> find_records(std::span<const scope> scopes) {
  std::set<std::uint32_t> sizes;
  for (const auto& scope : scopes) sizes.insert(scope.size());
  if (sizes.size() < 2) return std::nullopt;
  if (const auto counted = find_counted_records(scopes, static_cast<std::uint32_t>(sizes.size())))
    return counted;
  if (sizes.size() < 3) return std::nullopt;
  std::uint32_t step = 0;
  for (const auto size : sizes) step = std::gcd(step, size - *sizes.begin());
  if (step < 2 || step > max_record_bytes) return std::nullopt;
  const auto evidence = static_cast<double>(sizes.size() - 1) * std::log(step);
  if (evidence < min_evidence) return std::nullopt;
  const auto subset = subsample(scopes, max_scopes);
  const auto end = std::min(*sizes.begin(), last_begin);
  const auto columns = column_costs(subset, end);
  std::optional<record_list> found;
  double min_cost = std::numeric_limits<double>::max();
  const auto first_begin = *sizes.begin() % step;
  auto records = histograms_of(subset, first_begin, step);
  for (auto begin = first_begin; begin <= end; begin += step) {
    if (begin > first_begin) remove_first_records(records, subset, begin - step);
    const double record_cost = cost_of(records);
    if (record_cost > max_cost_ratio * cost_of(records.all)) continue;
    const double cost =
        record_cost + std::accumulate(columns.begin(), columns.begin() + begin, 0.0);
    if (cost >= min_cost) continue;
    min_cost = cost;
    found = record_list{begin, step, static_cast<std::uint32_t>(sizes.size())};
  }
  return found;
}

}  // namespace troupe::grammar
