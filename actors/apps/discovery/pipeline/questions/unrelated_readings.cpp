#include "actors/apps/discovery/pipeline/questions/unrelated_readings.hpp"

#include <algorithm>
#include <cmath>
#include <numbers>
#include <numeric>

namespace troupe::questions {
namespace {

using curve = std::vector<double>;

double uniform_between(double low, double high, std::mt19937_64& random) {
  return std::uniform_real_distribution(low, high)(random);
}

double dot_product(const curve& left, const curve& right) {
  return std::inner_product(left.begin(), left.end(), right.begin(), 0.0);
}

curve centred(curve values) {
  const double mean =
      std::accumulate(values.begin(), values.end(), 0.0) / static_cast<double>(values.size());
  for (double& value : values) value -= mean;
  return values;
}

/// Returns the index at which each plateau begins, and then the number of values.
std::vector<std::size_t> plateau_edges(const curve& values) {
  double max_jump = 0;
  for (std::size_t i = 1; i < values.size(); ++i)
    max_jump = std::max(max_jump, std::abs(values[i] - values[i - 1]));
  std::vector<std::size_t> edges{0};
  for (std::size_t i = 1; i < values.size(); ++i)
    if (std::abs(values[i] - values[i - 1]) > max_jump / 5) edges.push_back(i);
  edges.push_back(values.size());
  return edges;
}

/// The same plateaus, forwards or backwards, each of any length.
curve with_moved_steps(curve values, std::mt19937_64& random) {
  if (random() % 2 == 0) std::ranges::reverse(values);
  const std::vector<std::size_t> edges = plateau_edges(values);
  std::vector<std::size_t> ends(values.size() - 1);
  std::iota(ends.begin(), ends.end(), 1);
  std::ranges::shuffle(ends, random);
  ends.resize(edges.size() - 2);
  ends.push_back(values.size());
  std::ranges::sort(ends);
  curve moved;
  for (std::size_t plateau = 0; plateau < ends.size(); ++plateau) {
    const std::size_t length = ends[plateau] - moved.size();
    const std::size_t old_length = edges[plateau + 1] - edges[plateau];
    for (std::size_t i = 0; i < length; ++i)
      moved.push_back(values[edges[plateau] + i * old_length / length]);
  }
  return moved;
}

/// The same course, faster or slower, and mirrored at its ends. Even steps stay even, like the bits of a counter.
curve at_another_pace(const curve& values, std::mt19937_64& random) {
  const std::size_t period = 2 * values.size();
  const double ratio = uniform_between(1.2, 2, random);
  const double pace = random() % 2 == 0 ? ratio : 1 / ratio;
  const double phase = uniform_between(0, static_cast<double>(period), random);
  curve paced;
  for (std::size_t i = 0; i < values.size(); ++i) {
    const auto index = static_cast<std::size_t>(phase + pace * static_cast<double>(i)) % period;
    paced.push_back(values[std::min(index, period - 1 - index)]);
  }
  return paced;
}

/// Returns what is left of the values beside their straight line over time.
curve without_trend(const curve& values, const curve& times) {
  curve rest = centred(values);
  const curve offsets = centred(times);
  const double spread = dot_product(offsets, offsets);
  const double slope = spread > 0 ? dot_product(offsets, rest) / spread : 0;
  for (std::size_t i = 0; i < rest.size(); ++i) rest[i] -= slope * offsets[i];
  return rest;
}

/// Splits a curve into its straight line and its cosine waves, to put it together with other weights of the waves.
class wave_mixer {
 public:
  wave_mixer(const curve& values, curve times)
      : times_(std::move(times)), trend_(values), rest_(without_trend(values, times_)) {
    const auto count = static_cast<double>(values.size());
    for (std::size_t order = 0; order < values.size(); ++order) {
      trend_[order] -= rest_[order];
      curve& wave = waves_.emplace_back();
      for (std::size_t i = 0; i < values.size(); ++i)
        wave.push_back(std::cos(std::numbers::pi * static_cast<double>(order) *
                                (static_cast<double>(i) + 0.5) / count));
    }
  }

  /// The result strays as far from the line as the curve does.
  [[nodiscard]] curve mix(std::mt19937_64& random) const {
    curve mixed(rest_.size());
    for (const curve& wave : waves_) {
      const double weight = dot_product(wave, rest_) * uniform_between(-1, 1, random);
      for (std::size_t i = 0; i < mixed.size(); ++i) mixed[i] += weight * wave[i];
    }
    mixed = without_trend(mixed, times_);
    const double power = dot_product(mixed, mixed);
    const double gain = power > 0 ? std::sqrt(dot_product(rest_, rest_) / power) : 0;
    for (std::size_t i = 0; i < mixed.size(); ++i) mixed[i] = trend_[i] + gain * mixed[i];
    return mixed;
  }

 private:
  curve times_;
  curve trend_;
  curve rest_;
  std::vector<curve> waves_;
};

/// Returns a factor that turns the number into a near one that is just as round. Round numbers are frequent
/// both on displays and in messages, so they meet by chance.
double factor_to_neighbour(double number, double resolution, std::mt19937_64& random) {
  constexpr double max_exact = 1e15;
  const double factor = uniform_between(0.7, 1.3, random);
  double digits = std::round(std::abs(number) / resolution);
  if (digits < 1) return 1;
  if (digits > max_exact) return factor;
  while (std::fmod(digits, 10) == 0) digits /= 10;
  return std::round(digits * factor) / digits;
}

/// The resolution is scaled too, so a fit with a free factor is as good as before.
readings at_another_level(const readings& measured, curve values, std::mt19937_64& random) {
  const auto [min, max] = std::ranges::minmax(measured.values);
  const double base =
      std::ranges::min(measured.values, {}, [](double value) { return std::abs(value); });
  const double new_base = base * factor_to_neighbour(base, measured.resolution, random);
  const double scale = factor_to_neighbour(max - min, measured.resolution, random);
  for (double& value : values) value = new_base + scale * (value - base);
  readings other = measured;
  other.values = std::move(values);
  other.resolution *= scale;
  return other;
}

}  // namespace

std::optional<std::size_t> step_count(const readings& measured) {
  const std::size_t plateaus = plateau_edges(measured.values).size() - 1;
  if (5 * plateaus > 3 * measured.values.size()) return std::nullopt;
  return plateaus - 1;
}

std::vector<readings> unrelated_readings(const readings& measured, std::size_t count,
                                         std::mt19937_64& random) {
  const bool has_steps = step_count(measured).has_value();
  const wave_mixer waves(measured.values,
                         measured.lines.empty() ? measured.seconds : measured.lines);
  // No rule tells the shapes apart for certain, so the kinds that may apply take turns.
  const auto course = [&](std::size_t turn) {
    if (turn == 0 || (turn == 1 && !has_steps)) return waves.mix(random);
    if (turn == 1) return at_another_pace(measured.values, random);
    if (has_steps) return with_moved_steps(measured.values, random);
    curve shuffled = measured.values;
    std::ranges::shuffle(shuffled, random);
    return shuffled;
  };
  std::vector<readings> unrelated;
  unrelated.reserve(count);
  for (std::size_t i = 0; i < count; ++i)
    unrelated.push_back(at_another_level(measured, course(i % 4), random));
  return unrelated;
}

}  // namespace troupe::questions
