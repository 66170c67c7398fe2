#include "actors/modules/anomalies/series_monitor.hpp"

#include <algorithm>
#include <cmath>
#include <limits>
#include <stdexcept>
#include <vector>

#include "actors/modules/anomalies/detector.hpp"
#include "actors/modules/anomalies/feed_reader.hpp"

namespace troupe::anomalies {
namespace {

static_assert(series_monitor::warm_up_points == detector::warm_up_points);

constexpr std::string_view monitor_tag = "TRAS";
constexpr std::array coarse_spans{30.0, 300.0};
constexpr double min_points_in_span = 6;
constexpr double suppressed_score = 0.499;
constexpr std::uint64_t lingering_points = 4;  // for which a series still counts as anomalous

}  // namespace

/// A detector, and the mean that is being collected for it.
struct resolution {
  double span = 0;  // 0 for the points themselves
  double bucket = 0;
  double sum = 0;
  double points = 0;
  double last_departure = std::numeric_limits<double>::lowest();
  bool is_announced = false;  // Its present episode has raised an alarm.
  detector watcher = {};

  /// Returns the mean of the span that this sample has ended, unless most of it is missing.
  std::optional<sample> collect(const sample& point) {
    std::optional<sample> mean;
    if (const double current = std::floor(point.time / span); current != bucket) {
      if (2 * points * point.step >= span)
        mean = sample{.time = bucket * span,
                      .value = sum / points,
                      .step = span,
                      .grain = point.grain / points};
      bucket = current;
      sum = points = 0;
    }
    sum += point.value;
    ++points;
    return mean;
  }

  void transfer(state_archive& archive) {
    archive(span, bucket, sum, points, last_departure, is_announced, watcher);
  }
};

struct series_monitor::state {
  std::string name;
  detector_options options;
  feed_reader feed;
  std::vector<resolution> resolutions = std::vector<resolution>(1);  // the finest first

  void add_resolutions(double step) {
    for (const double span : coarse_spans) {
      if (step * min_points_in_span > span) continue;
      const auto position = std::ranges::lower_bound(resolutions, span, {}, &resolution::span);
      if (position != resolutions.end() && position->span == span) continue;
      const auto offset = position - resolutions.begin();
      resolutions.reserve(resolutions.size() + 1);  // Doubling would waste 15 KB.
      resolutions.insert(resolutions.begin() + offset, resolution{.span = span});
    }
  }

  /// What a finer resolution has just seen comes again in the means, and is no news there.
  [[nodiscard]] bool is_echo(std::size_t index, double time) const {
    return std::ranges::any_of(std::span(resolutions).first(index), [&](const resolution& finer) {
      return std::abs(time - finer.last_departure) <= 4 * resolutions[index].span;
    });
  }

  void detect(std::size_t index, const sample& input, double time, verdict& outcome) {
    resolution& level = resolutions[index];
    detection found = level.watcher.push(input, options);
    if (index == 0) outcome.range = found.range;
    if (found.strength >= 1) level.last_departure = time;
    if (level.watcher.calm_points() >= detector::quiet_points) level.is_announced = false;
    outcome.score = std::max(outcome.score, std::min(score_of(found.strength), suppressed_score));
    if (!found.alarm || is_echo(index, time)) return;
    level.is_announced = true;
    outcome.score = found.alarm->score;
    outcome.alarm = std::move(found.alarm);
    outcome.alarm->series = name;
    outcome.alarm->time = moment_at(time);
    outcome.alarm->resolution = seconds{level.span};
  }

  void transfer(state_archive& archive) {
    auto count = static_cast<std::uint8_t>(resolutions.size());
    archive(feed, count);
    archive.require(count >= 1 && count <= 1 + coarse_spans.size());
    resolutions.resize(std::clamp<std::size_t>(count, 1, 1 + coarse_spans.size()));
    for (resolution& level : resolutions) {
      archive(level);
      archive.require((level.span > 0) == (&level != resolutions.data()));
    }
  }
};

series_monitor::series_monitor(std::string name, const detector_options& options)
    : state_(std::make_unique<state>(state{std::move(name), options, feed_reader(options.kind)})) {
  if (!(options.sensitivity >= min_sensitivity && options.sensitivity <= max_sensitivity))
    throw std::invalid_argument("the sensitivity of a detector must be from 0.1 to 10");
}

series_monitor::series_monitor(series_monitor&&) noexcept = default;
series_monitor& series_monitor::operator=(series_monitor&&) noexcept = default;
series_monitor::~series_monitor() = default;

verdict series_monitor::push(moment time, double value) {
  std::vector<resolution>& resolutions = state_->resolutions;
  const bool was_counter = is_counter();
  const std::optional<sample> point = state_->feed.read(time.time_since_epoch().count(), value);
  if (was_counter != is_counter()) resolutions = std::vector<resolution>(1);
  verdict outcome;
  if (point) {
    outcome.value = point->value;
    state_->detect(0, *point, point->time, outcome);
    // By the end of the warm-up the step is certain.
    if (outcome.range) state_->add_resolutions(point->step);
    for (std::size_t index = 1; index < resolutions.size(); ++index) {
      if (const auto mean = resolutions[index].collect(*point))
        state_->detect(index, *mean, point->time, outcome);
    }
  }
  outcome.is_anomalous =
      point && std::ranges::any_of(resolutions, [](const resolution& level) {
        return level.is_announced && level.watcher.calm_points() <= lingering_points;
      });
  return outcome;
}

bool series_monitor::is_counter() const { return state_->feed.is_counter(); }

std::optional<seconds> series_monitor::period() const {
  for (const resolution& level : state_->resolutions)
    if (const auto found = level.watcher.period()) return seconds{*found};
  return std::nullopt;
}

std::string series_monitor::save() const {
  state_archive archive = state_archive::for_writing(monitor_tag);
  state_->transfer(archive);
  return std::move(archive).bytes();
}

result<series_monitor> series_monitor::load(std::string name, const detector_options& options,
                                            std::string_view bytes) {
  auto archive = state_archive::for_reading(monitor_tag, bytes);
  if (!archive) return archive.error();
  series_monitor monitor(std::move(name), options);
  monitor.state_->transfer(*archive);
  if (auto failure = archive->finish()) return failure;
  return monitor;
}

}  // namespace troupe::anomalies
