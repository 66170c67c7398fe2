#include "actors/modules/anomalies/relation_monitor.hpp"

#include <algorithm>
#include <cmath>
#include <stdexcept>

#include "actors/modules/anomalies/detector.hpp"
#include "actors/modules/anomalies/running_mean.hpp"

namespace troupe::anomalies {
namespace {

constexpr std::string_view relations_tag = "TRAR";
constexpr double regression_span = 2048;
constexpr std::uint64_t min_related_points = 150;
constexpr double min_squared_correlation = 0.8;
constexpr double tolerated_deviations = 5;
constexpr std::uint32_t points_to_break = 4;
constexpr std::uint32_t points_to_mend = 32;
constexpr std::uint32_t points_to_forget = 512;  // A relation that stays broken is learned anew.

std::uint64_t checksum_of_names(const std::vector<std::string>& names) {
  std::uint64_t sum = 0;
  for (const std::string& name : names) sum = mix(sum ^ checksum_of(name));
  return sum;
}

}  // namespace

/// The running means, variances and covariance of two values.
struct joint_moments {
  std::array<double, 2> mean{};
  std::array<double, 2> variance{};
  double covariance = 0;

  void learn(const std::array<double, 2>& values, std::uint64_t count) {
    const std::array before{values[0] - mean[0], values[1] - mean[1]};
    for (std::size_t side = 0; side < 2; ++side) {
      update_mean(mean[side], values[side], count, regression_span);
      update_mean(variance[side], before[side] * (values[side] - mean[side]), count,
                  regression_span);
    }
    update_mean(covariance, before[0] * (values[1] - mean[1]), count, regression_span);
  }

  [[nodiscard]] double squared_correlation() const {
    const double product = variance[0] * variance[1];
    return product > 0 ? std::min(1.0, covariance * covariance / product) : 0;
  }

  void transfer(state_archive& archive) { archive(mean, variance, covariance); }
};

/// Two series and the line that relates them. It learns nothing while they are off that line.
struct relation_monitor::pair {
  std::array<std::size_t, 2> series{};
  std::uint64_t count = 0;
  std::uint64_t related_points = 0;  // in a row
  std::uint32_t off_points = 0;      // in a row, or since it broke
  std::uint32_t mended_points = 0;
  bool is_broken = false;
  double since = 0;
  std::array<double, 2> last{};  // on the line
  joint_moments levels{};
  joint_moments changes{};

  [[nodiscard]] bool is_related() const { return related_points >= min_related_points; }

  /// Any two series with a trend correlate. A relation also needs changes that go together, or a distance
  /// from the line that is noise and no slow drift (the statistic of Durbin and Watson).
  [[nodiscard]] bool fits_a_line() const {
    const double fit = levels.squared_correlation();
    if (fit < min_squared_correlation) return false;
    const double slope = levels.covariance / levels.variance[0];
    const double residual_changes =
        changes.variance[1] - 2 * slope * changes.covariance + slope * slope * changes.variance[0];
    return changes.squared_correlation() >= 0.25 ||
           residual_changes >= (1 - fit) * levels.variance[1];
  }

  /// Where one side should be, given the other. The range widens beyond the values that were seen.
  [[nodiscard]] band range_of(std::size_t side, const std::array<double, 2>& values) const {
    const std::size_t other = 1 - side;
    const double offset = values[other] - levels.mean[other];
    const double expected = levels.mean[side] + levels.covariance / levels.variance[other] * offset;
    const double unexplained = std::max(1 - levels.squared_correlation(), 1e-4);
    const double beyond = std::max(0.0, std::abs(offset) / std::sqrt(levels.variance[other]) - 2);
    const double room = std::sqrt(levels.variance[side]) *
                        (tolerated_deviations * std::sqrt(unexplained) + 0.5 * beyond);
    return {.low = expected - room, .expected = expected, .high = expected + room};
  }

  /// From 1 on, the values are off the line.
  [[nodiscard]] double strength(std::size_t side, const std::array<double, 2>& values) const {
    const band range = range_of(side, values);
    return std::abs(values[side] - range.expected) / (range.high - range.expected);
  }

  /// The side that has moved further since they were on the line.
  [[nodiscard]] std::size_t culprit(const std::array<double, 2>& values) const {
    const auto moved = [&](std::size_t side) {
      return std::abs(values[side] - last[side]) / std::sqrt(levels.variance[side]);
    };
    return moved(0) > moved(1) ? 0 : 1;
  }

  /// Returns whether the relation has broken with these values.
  bool push(double time, const std::array<double, 2>& values) {
    const bool is_off = is_related() && strength(culprit(values), values) >= 1;
    if (is_broken) {
      mended_points = is_off ? 0 : mended_points + 1;
      is_broken = mended_points < points_to_mend;
      if (++off_points >= points_to_forget) *this = {.series = series};
      last = values;
      if (!is_broken) off_points = 0;
      return false;
    }
    if (is_off) {
      if (off_points == 0) since = time;
      mended_points = 0;
      is_broken = ++off_points >= points_to_break;
      return is_broken;
    }
    off_points = 0;
    if (++count > 1) changes.learn({values[0] - last[0], values[1] - last[1]}, count - 1);
    levels.learn(values, count);
    last = values;
    related_points = fits_a_line() ? related_points + 1 : 0;
    return false;
  }

  void transfer(state_archive& archive) {
    archive(count, related_points, off_points, mended_points, is_broken, since, last, levels,
            changes);
  }
};

relation_monitor::relation_monitor(std::vector<std::string> names) : names_(std::move(names)) {
  if (names_.size() > max_series)
    throw std::invalid_argument("relations are watched among at most 64 series");
  for (std::size_t second = 1; second < names_.size(); ++second)
    for (std::size_t first = 0; first < second; ++first)
      pairs_.push_back({.series = {first, second}});
}

relation_monitor::relation_monitor(relation_monitor&&) noexcept = default;
relation_monitor& relation_monitor::operator=(relation_monitor&&) noexcept = default;
relation_monitor::~relation_monitor() = default;

std::vector<anomaly> relation_monitor::push(moment time, std::span<const double> values) {
  if (values.size() != names_.size())
    throw std::invalid_argument("a relation monitor takes one value for each of its series");
  std::vector<anomaly> broken;
  for (pair& link : pairs_) {
    const std::array both{values[link.series[0]], values[link.series[1]]};
    if (!(std::abs(both[0]) <= 1e18 && std::abs(both[1]) <= 1e18)) continue;
    if (!link.push(time.time_since_epoch().count(), both)) continue;
    const std::size_t side = link.culprit(both);
    const std::string& name = names_[link.series[side]];
    if (std::ranges::find(broken, name, &anomaly::series) != broken.end()) continue;
    const double score = score_of(link.strength(side, both));
    broken.push_back({.series = name,
                      .partner = names_[link.series[1 - side]],
                      .time = time,
                      .since = std::min(moment_at(link.since), time),
                      .value = both[side],
                      .range = link.range_of(side, both),
                      .kind = symptom::broken_relation,
                      .level = severity_of(score),
                      .score = score,
                      .confidence = score * link.levels.squared_correlation()});
  }
  return broken;
}

std::string relation_monitor::save() const {
  state_archive archive = state_archive::for_writing(relations_tag);
  std::uint64_t checksum = checksum_of_names(names_);
  archive(checksum);
  for (pair link : pairs_) archive(link);
  return std::move(archive).bytes();
}

result<relation_monitor> relation_monitor::load(std::vector<std::string> names,
                                                std::string_view bytes) {
  auto archive = state_archive::for_reading(relations_tag, bytes);
  if (!archive) return archive.error();
  relation_monitor monitor(std::move(names));
  std::uint64_t checksum = 0;
  (*archive)(checksum);
  if (checksum != checksum_of_names(monitor.names_)) return monitor;
  for (pair& link : monitor.pairs_) (*archive)(link);
  if (auto failure = archive->finish()) return failure;
  return monitor;
}

}  // namespace troupe::anomalies
