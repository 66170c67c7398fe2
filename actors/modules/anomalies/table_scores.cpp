#include "actors/modules/anomalies/table_scores.hpp"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <numeric>
#include <span>

#include <troupe/support/mix.hpp>

namespace troupe::anomalies {
namespace {

using numbers = std::vector<double>;
using row_numbers = std::vector<std::uint32_t>;

constexpr std::size_t reference_rows = 2048;
constexpr std::size_t far_reference_rows = 512;
constexpr std::size_t near_neighbour = 10;
constexpr double core_fraction = 0.75;
constexpr double ridge =
    0.01;  // A column that is constant in the core would otherwise decide alone.
constexpr double outlying_deviations = 4;

double quantile_of(numbers values, double fraction) {
  if (values.empty()) return 0;
  const auto position =
      values.begin() + std::lround(fraction * static_cast<double>(values.size() - 1));
  std::ranges::nth_element(values, position);
  return *position;
}

double mean_of(const numbers& values) {
  return std::accumulate(values.begin(), values.end(), 0.0) / static_cast<double>(values.size());
}

numbers standardized(numbers values) {
  const auto [min, max] = std::ranges::minmax(values);
  const double mean = mean_of(values);
  double squares = 0;
  for (const double value : values) squares += (value - mean) * (value - mean);
  const double deviation = std::sqrt(squares / static_cast<double>(values.size()));
  for (double& value : values) value = min < max && deviation > 0 ? (value - mean) / deviation : 0;
  return values;
}

// The offset keeps duplicate rows from stretching the lower end.
numbers on_log_scale(numbers distances) {
  const double offset = 0.1 * mean_of(distances) + 1e-12;
  for (double& distance : distances) distance = std::log(distance + offset);
  return standardized(std::move(distances));
}

/// Returns a random choice of at most `size` rows, which is always the same.
row_numbers random_rows(std::size_t count, std::size_t size) {
  row_numbers rows(count);
  std::iota(rows.begin(), rows.end(), 0);
  size = std::min(size, count);
  for (std::size_t i = 0; i < size; ++i) std::swap(rows[i], rows[i + mix(0, i) % (count - i)]);
  rows.resize(size);
  return rows;
}

/// The table with standardized columns, row by row.
struct point_cloud {
  std::size_t size;
  std::size_t width;
  std::vector<float> cells;

  explicit point_cloud(const std::vector<numbers>& columns)
      : size(columns.front().size()), width(columns.size()), cells(size * width) {
    const auto is_missing = [](double value) { return !std::isfinite(value); };
    for (std::size_t axis = 0; axis < width; ++axis) {
      numbers values = columns[axis];
      numbers known = values;
      std::erase_if(known, is_missing);
      std::ranges::replace_if(values, is_missing, quantile_of(std::move(known), 0.5));
      values = standardized(std::move(values));
      for (std::size_t row = 0; row < size; ++row)
        cells[row * width + axis] = static_cast<float>(values[row]);
    }
  }

  std::span<const float> operator[](std::size_t row) const {
    return std::span(cells).subspan(row * width, width);
  }
};

/// By the distance to the neighbour of this rank among the reference.
numbers neighbour_scores(const point_cloud& points, std::span<const std::uint32_t> reference,
                         std::size_t rank) {
  std::vector<std::vector<float>> axes(points.width);
  for (const std::uint32_t row : reference)
    for (std::size_t axis = 0; axis < points.width; ++axis) axes[axis].push_back(points[row][axis]);
  std::vector<float> squares(reference.size());
  const auto neighbour = squares.begin() + static_cast<std::ptrdiff_t>(std::clamp<std::size_t>(
                                               rank, 1, squares.size() / 2));
  numbers distances(points.size);
  for (std::size_t row = 0; row < points.size; ++row) {
    std::ranges::fill(squares, 0);
    for (std::size_t axis = 0; axis < points.width; ++axis) {
      const float value = points[row][axis];
      for (std::size_t i = 0; i < squares.size(); ++i)
        squares[i] += (axes[axis][i] - value) * (axes[axis][i] - value);
    }
    std::partial_sort(squares.begin(), neighbour + 1, squares.end());
    distances[row] = std::sqrt(*neighbour);
  }
  return on_log_scale(std::move(distances));
}

/// Solves `lower` x = `values` in place, as far as `lower` has rows, and returns the squared length of x.
double solve_triangle(const std::vector<numbers>& lower, numbers& values) {
  double squares = 0;
  for (std::size_t i = 0; i < lower.size(); ++i) {
    values[i] -= std::inner_product(lower[i].begin(), lower[i].end() - 1, values.begin(), 0.0);
    values[i] /= lower[i].back();
    squares += values[i] * values[i];
  }
  return squares;
}

/// By the Mahalanobis distance from the core. It sees a row that breaks a relation between columns.
numbers covariance_scores(const point_cloud& points, const row_numbers& core) {
  const auto count = static_cast<double>(core.size());
  numbers mean(points.width);
  std::vector<numbers> cholesky;
  for (std::size_t axis = 0; axis < points.width; ++axis) {
    for (const std::uint32_t row : core) mean[axis] += points[row][axis] / count;
    numbers covariances(axis + 1);
    for (const std::uint32_t row : core) {
      const double weight = (points[row][axis] - mean[axis]) / count;
      for (std::size_t i = 0; i <= axis; ++i) covariances[i] += weight * (points[row][i] - mean[i]);
    }
    const double explained = solve_triangle(cholesky, covariances);
    covariances.back() = std::sqrt(std::max(covariances.back() - explained, 0.0) + ridge);
    cholesky.push_back(std::move(covariances));
  }
  numbers distances(points.size);
  numbers offset(points.width);
  for (std::size_t row = 0; row < points.size; ++row) {
    std::ranges::transform(points[row], mean, offset.begin(), std::minus());
    distances[row] = std::sqrt(solve_triangle(cholesky, offset));
  }
  // A row of the core has drawn the covariance towards itself, by much if columns are many and rows are
  // few. This is its distance without that (Sherman and Morrison), or all other rows would stand out.
  for (const std::uint32_t row : core)
    distances[row] /= std::sqrt(1 - distances[row] * distances[row] / count);
  return on_log_scale(std::move(distances));
}

numbers summed_scores(const point_cloud& points) {
  row_numbers rows = random_rows(points.size, reference_rows);
  numbers sums = neighbour_scores(points, rows, near_neighbour);
  const auto add = [&](const numbers& scores) {
    std::ranges::transform(sums, scores, sums.begin(), std::plus());
  };
  // Outliers that form a cluster have near neighbours, but not a tenth of all rows.
  const std::span few = std::span(rows).first(std::min(far_reference_rows, rows.size()));
  add(neighbour_scores(points, few, few.size() / 10));
  std::ranges::stable_sort(rows, {}, [&](std::uint32_t row) { return sums[row]; });
  rows.resize(static_cast<std::size_t>(core_fraction * static_cast<double>(rows.size())));
  // Among the most usual rows, outliers no longer hide each other.
  add(neighbour_scores(points, rows, near_neighbour));
  add(covariance_scores(points, rows));
  return sums;
}

}  // namespace

std::vector<row_score> score_rows(const std::vector<numbers>& columns) {
  std::vector<row_score> scores(columns.empty() ? 0 : columns.front().size());
  if (scores.size() < 3) return scores;
  const point_cloud points(columns);
  const numbers sums = summed_scores(points);
  const double median = quantile_of(sums, 0.5);
  // The quartiles of a normal distribution are 1.35 deviations apart.
  const double deviation =
      std::max((quantile_of(sums, 0.75) - quantile_of(sums, 0.25)) / 1.35, 1.0);
  for (std::size_t row = 0; row < scores.size(); ++row) {
    const double excess = (sums[row] - median) / deviation - outlying_deviations;
    const std::span<const float> point = points[row];
    const auto furthest = std::ranges::max_element(point, {}, [](float z) { return std::abs(z); });
    scores[row] = {0.5 + 0.5 * excess / (1 + std::abs(excess)),
                   static_cast<std::size_t>(furthest - point.begin())};
  }
  return scores;
}

}  // namespace troupe::anomalies
