#pragma once

#include <functional>
#include <string>
#include <vector>

#include "actors/modules/anomalies/correlator.hpp"
#include "actors/modules/anomalies/series_monitor.hpp"

namespace troupe::anomalies {

struct recorded_point {
  std::size_t row = 0;
  double value = 0;
};

struct recorded_series {
  std::string name = {};                    // clean text, and unique
  std::vector<recorded_point> points = {};  // in the order in which they are played
};

/// The series of a file.
struct recording {
  static constexpr std::size_t max_series = 10'000;
  static constexpr double max_seconds = 9e9;  // The system's clock ends in 2262.

  std::vector<double> seconds = {};             // of each row, since 1970
  std::vector<std::string> written_times = {};  // of each row, if the file has rows
  std::vector<recorded_series> series = {};
  std::vector<std::string> notes = {};  // what was guessed or left out; the user must see them
};

/// A point as its monitor has seen it.
struct watched_point {
  std::size_t row = 0;
  double time = 0;
  double value = 0;
  std::optional<band> range = {};
  bool is_anomalous = false;
};

struct watched_track {
  std::string name;
  std::vector<watched_point> points = {};  // without those that were skipped
  bool is_counter = false;
  std::optional<seconds> period = {};
};

struct replay_result {
  std::vector<double> scores = {};  // of each row: the highest of its values
  std::vector<watched_track> tracks = {};
  std::vector<incident> incidents = {};  // the earliest first
};

/// Plays a recording through monitors and a correlator, as if it arrived live. Relations are watched among its
/// first `relation_monitor::max_series` series. `on_progress` gets the number of points that were played.
[[nodiscard]] replay_result replay(const recording& input, const detector_options& options,
                                   const std::function<void(std::size_t)>& on_progress = {});

}  // namespace troupe::anomalies
