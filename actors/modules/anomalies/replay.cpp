#include "actors/modules/anomalies/replay.hpp"

#include <algorithm>
#include <limits>

#include "actors/modules/anomalies/relation_monitor.hpp"

namespace troupe::anomalies {
namespace {

constexpr double steps_to_join = 6;
constexpr double steps_to_close = 32;
constexpr std::size_t progress_points = 250'000;

class player {
 public:
  player(const recording& input, const std::function<void(std::size_t)>& on_progress)
      : input_(input),
        on_progress_(on_progress),
        out_{.scores = std::vector<double>(input.seconds.size())} {}

  replay_result play(const detector_options& options) && {
    for (const recorded_series& series : input_.series) play_series(series, options);
    if (out_.tracks.size() > 1) play_relations();
    correlate();
    return std::move(out_);
  }

 private:
  /// A series has raised an alarm, or is still anomalous.
  struct sighting {
    moment time;
    std::size_t track;
    std::optional<anomaly> alarm;
  };

  void play_series(const recorded_series& series, const detector_options& options) {
    series_monitor monitor(series.name, options);
    watched_track track{series.name};
    track.points.reserve(series.points.size());
    for (const auto& [row, value] : series.points) {
      if (++played_ % progress_points == 0 && on_progress_) on_progress_(played_);
      const double time = input_.seconds[row];
      verdict outcome = monitor.push(moment_at(time), value);
      out_.scores[row] = std::max(out_.scores[row], outcome.score);
      if (!outcome.value) continue;
      track.points.push_back({.row = row,
                              .time = time,
                              .value = *outcome.value,
                              .range = outcome.range,
                              .is_anomalous = outcome.is_anomalous});
      if (outcome.is_anomalous)
        sightings_.push_back({moment_at(time), out_.tracks.size(), std::move(outcome.alarm)});
    }
    track.is_counter = monitor.is_counter();
    track.period = monitor.period();
    out_.tracks.push_back(std::move(track));
  }

  /// Takes the next point of each track that has the earliest time. The others get null.
  std::optional<double> take_earliest(std::vector<std::size_t>& positions,
                                      std::vector<watched_point*>& taken) {
    std::optional<double> time;
    for (std::size_t track = 0; track < taken.size(); ++track) {
      std::vector<watched_point>& points = out_.tracks[track].points;
      taken[track] = positions[track] < points.size() ? &points[positions[track]] : nullptr;
      if (taken[track] != nullptr && (!time || taken[track]->time < *time))
        time = taken[track]->time;
    }
    for (std::size_t track = 0; track < taken.size(); ++track) {
      if (taken[track] != nullptr && taken[track]->time != time) taken[track] = nullptr;
      if (taken[track] != nullptr) ++positions[track];
    }
    return time;
  }

  void play_relations() {
    std::vector<std::string> names(std::min(out_.tracks.size(), relation_monitor::max_series));
    for (std::size_t track = 0; track < names.size(); ++track)
      names[track] = out_.tracks[track].name;
    const auto track_of = [&](const std::string& name) {
      return static_cast<std::size_t>(std::ranges::find(names, name) - names.begin());
    };
    // Before the end of the warm-up it is open whether a series is a counter.
    const auto value_of = [](const watched_point* point) {
      return point != nullptr && point->range ? point->value
                                              : std::numeric_limits<double>::quiet_NaN();
    };
    relation_monitor relations(names);
    std::vector<std::size_t> positions(names.size());
    std::vector<watched_point*> points(names.size());
    std::vector<double> values(names.size());
    while (const std::optional<double> time = take_earliest(positions, points)) {
      std::ranges::transform(points, values.begin(), value_of);
      for (anomaly& broken : relations.push(moment_at(*time), values)) {
        const std::size_t track = track_of(broken.series);
        const watched_point& partner = *points[track_of(broken.partner)];
        // Only the later of the two rows can know. If a series has its own alarm, this one is a repeat.
        double& score = out_.scores[std::max(points[track]->row, partner.row)];
        if (!points[track]->is_anomalous && !partner.is_anomalous)
          score = std::max(score, broken.score);
        points[track]->is_anomalous = true;
        sightings_.push_back({moment_at(*time), track, std::move(broken)});
      }
    }
  }

  [[nodiscard]] seconds usual_step() const {
    std::vector<double> gaps;
    for (const watched_track& track : out_.tracks)
      for (std::size_t i = 1; i < track.points.size(); ++i)
        gaps.push_back(track.points[i].time - track.points[i - 1].time);
    std::erase_if(gaps, [](double gap) { return gap <= 0; });
    if (gaps.empty()) return seconds(1);
    std::ranges::nth_element(gaps, gaps.begin() + std::ssize(gaps) / 2);
    return seconds(gaps[gaps.size() / 2]);
  }

  void correlate() {
    if (sightings_.empty()) return;
    const seconds step = usual_step();
    correlator groups({.window = steps_to_join * step, .quiet_time = steps_to_close * step});
    const auto keep = std::back_inserter(out_.incidents);
    std::ranges::stable_sort(sightings_, {}, &sighting::time);
    for (sighting& seen : sightings_) {
      std::ranges::move(groups.advance(seen.time), keep);
      if (seen.alarm) groups.add(*std::move(seen.alarm));
      groups.extend(out_.tracks[seen.track].name, seen.time);
    }
    std::ranges::move(groups.advance(moment_at(std::ranges::max(input_.seconds))), keep);
    std::ranges::copy_if(groups.incidents(), keep, &incident::is_open);
    std::ranges::stable_sort(out_.incidents, {}, &incident::since);
    for (std::size_t i = 0; i < out_.incidents.size(); ++i) out_.incidents[i].id = i + 1;
  }

  const recording& input_;
  const std::function<void(std::size_t)>& on_progress_;
  replay_result out_;
  std::vector<sighting> sightings_;
  std::size_t played_ = 0;
};

}  // namespace

replay_result replay(const recording& input, const detector_options& options,
                     const std::function<void(std::size_t)>& on_progress) {
  return player(input, on_progress).play(options);
}

}  // namespace troupe::anomalies
