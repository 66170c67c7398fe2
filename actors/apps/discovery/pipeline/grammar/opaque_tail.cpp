#include "actors/apps/discovery/pipeline/grammar/opaque_tail.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <cmath>
#include <functional>
#include <numbers>
#include <numeric>
#include <vector>

#include "actors/apps/discovery/pipeline/grammar/byte_class.hpp"

namespace troupe::grammar {

namespace {

// These limits, except `max_columns` and `min_entropy`, come from the prototype study on the 29
// labelled protocols (docs/design/format-inference.md). `min_entropy` was lowered for one protocol, rtp. The
// others in this file are chosen by hand; no measurement is recorded.
constexpr std::uint32_t min_columns = 24;
constexpr std::uint32_t max_columns = 256;
constexpr std::uint32_t min_messages = 6;
constexpr double max_divergence = 0.06;       // nats; mean excess divergence of the columns
constexpr double max_divergence_long = 0.25;  // the same for tails of at least `long_tail` columns
constexpr std::uint32_t long_tail = 512;
constexpr double odd_divergence = 0.35;  // nats; a column with more is odd
constexpr double max_odd_ratio = 0.03;   // fraction of odd columns
// In nats. Constant areas are not payload, but quiet audio is, and its bytes are of two classes only.
constexpr double min_entropy = 0.5;
constexpr double max_zero_ratio = 0.45;  // fraction of zero bytes

using class_histogram = std::array<double, byte_class_count>;

double sum_of(const class_histogram& counts) {
  double sum = 0;
  for (const auto count : counts) sum += count;
  return sum;
}

double entropy(const class_histogram& counts) {
  const double sum = sum_of(counts);
  double nats = 0;
  for (const auto count : counts) {
    if (count > 0) nats -= count / sum * std::log(count / sum);
  }
  return nats;
}

/// The classes of one column, prepared for comparing it with many pools.
struct column_classes {
  class_histogram counts{};
  double total = 0;
  double nats =
      0;  // its entropy, plus what a sample of its size diverges by chance: (classes - 1) / 2n

  /// Returns the Kullback-Leibler divergence from a pool beyond chance. `surprise` is -ln of the pool's ratios.
  [[nodiscard]] double excess_divergence(const class_histogram& surprise) const {
    return std::inner_product(counts.begin(), counts.end(), surprise.begin(), 0.0) / total - nats;
  }
};

std::vector<column_classes> column_histograms(std::span<const scope> scopes, std::uint32_t end) {
  std::vector<column_classes> out(end);
  for (const auto& scope : scopes)
    for (std::uint32_t offset = 0; offset < std::min(scope.size(), end); ++offset)
      out[offset].counts[byte_class_of(scope.bytes[offset])] += 1;
  for (auto& column : out) {
    column.total = sum_of(column.counts);
    column.nats = entropy(column.counts) + (byte_class_count - 1) / (2 * column.total);
  }
  return out;
}

/// Returns whether the columns have the same mix of classes as their pool. A long tail could hide a few
/// header columns at its start. So the fraction of odd columns is limited in every beginning of the
/// tail, and the first four columns must not be odd.
bool is_homogeneous(std::span<const column_classes> columns, const class_histogram& pool,
                    bool is_long) {
  const auto total = sum_of(pool);
  if (pool[0] > max_zero_ratio * total || entropy(pool) < min_entropy) return false;
  auto surprise = pool;
  for (auto& count : surprise) count = count > 0 ? std::log(total / count) : 0;
  double sum = 0;
  double odd = 0;
  double index = 0;
  for (const auto& column : columns) {
    const auto divergence = column.excess_divergence(surprise);
    sum += divergence;
    index += 1;
    // With few messages a column may differ by chance, so three standard deviations are allowed.
    if (divergence <= std::max(odd_divergence, 3 * std::numbers::sqrt2 / column.total)) continue;
    if (index <= 4 || ++odd > std::max(1.0, max_odd_ratio * index)) return false;
  }
  return sum / index < (is_long ? max_divergence_long : max_divergence) &&
         odd < max_odd_ratio * index;
}

/// Returns the end of the columns that at least six scopes and a tenth of all scopes reach.
std::uint32_t populated_end(const std::vector<column_classes>& columns, std::size_t scope_count) {
  const double needed = std::max<double>(min_messages, static_cast<double>(scope_count) / 10);
  auto end = static_cast<std::uint32_t>(columns.size());
  while (end > 0 && columns[end - 1].total < needed) --end;
  return end;
}

constexpr std::size_t window = 32;  // bytes
// 32 random bytes have 30.1 different values, with a standard deviation of 1.3. The limit lies
// three deviations below.
constexpr std::size_t min_distinct_bytes = 26;
// 11.9 of 32 random bytes are printable, with a standard deviation of 2.7. The limit lies more than
// four deviations above.
constexpr std::size_t max_printable = 24;

bool looks_random(bytes_view bytes) {
  std::array<bool, 256> seen{};
  std::size_t distinct = 0;
  std::size_t printable = 0;
  for (const auto byte : bytes) {
    distinct += seen[byte] ? 0U : 1U;
    seen[byte] = true;
    printable += is_printable(byte) ? 1U : 0U;
  }
  return distinct >= min_distinct_bytes && printable <= max_printable;
}

/// Returns the offset from which on the bytes look random, or their number if the end does not. One
/// in a thousand windows of random bytes fails the test, so the random part ends only where two
/// adjacent windows fail.
std::size_t random_tail_begin(bytes_view bytes) {
  const auto is_random = [&](std::size_t offset) {
    return looks_random(bytes.subspan(offset, window));
  };
  auto begin = bytes.size();
  for (auto offset = bytes.size() - window + 1; offset-- > 0;) {
    if (is_random(offset)) {
      begin = offset;
    } else if (begin == bytes.size() || !is_random(offset - std::min(offset, window))) {
      break;
    }
  }
  // The first window may reach into the header. Everything up to its last zero counts as header.
  const auto first = bytes.subspan(begin, std::min(window, bytes.size() - begin));
  const auto zero = std::find(first.rbegin(), first.rend(), std::uint8_t{0});
  return begin + static_cast<std::size_t>(first.rend() - zero);
}

/// Finds a random rest in few messages. Their columns cannot be compared, but each message shows by
/// itself that it ends in random bytes.
std::optional<std::uint32_t> find_noise(std::span<const scope> scopes) {
  std::vector<bytes_view> distinct;
  std::size_t begin = 0;
  for (const auto& scope : scopes) {
    const bool known = std::ranges::any_of(
        distinct, [&](bytes_view other) { return std::ranges::equal(other, scope.bytes); });
    if (known) continue;
    distinct.push_back(scope.bytes);
    if (scope.size() < window) return std::nullopt;
    begin = std::max(begin,
                     random_tail_begin(scope.bytes.first(std::min(scope.size(), 2 * max_columns))));
    if (begin > max_columns || begin + window > scope.size()) return std::nullopt;
  }
  if (begin + window > min_size(scopes)) return std::nullopt;
  return static_cast<std::uint32_t>(begin);
}

}  // namespace

std::optional<std::uint32_t> find_opaque_tail(std::span<const scope> scopes) {
  if (max_size(scopes) < min_columns) return std::nullopt;
  if (distinct_contents(scopes, min_messages) < min_messages) return find_noise(scopes);
  const auto subset = subsample(scopes, 64);
  const auto columns = column_histograms(subset, std::min(max_size(subset), max_columns));
  const auto end = populated_end(columns, subset.size());
  if (end < min_columns) return std::nullopt;
  class_histogram pool{};
  const auto add_to_pool = [&](std::uint32_t index) {
    std::ranges::transform(pool, columns[index].counts, pool.begin(), std::plus{});
  };
  for (auto index = end - min_columns + 1; index < end; ++index) add_to_pool(index);
  std::optional<std::uint32_t> found;
  std::uint32_t misses = 0;
  for (auto begin = end - min_columns + 1; begin-- > 0 && misses < 2 * min_columns;) {
    add_to_pool(begin);
    const auto tail = std::span(columns).subspan(begin, end - begin);
    if (is_homogeneous(tail, pool, end == max_columns && max_size(subset) >= long_tail)) {
      found = begin;
      misses = 0;
    } else {
      ++misses;
    }
  }
  if (found && *found > min_size(scopes)) return std::nullopt;
  return found;
}

}  // namespace troupe::grammar
