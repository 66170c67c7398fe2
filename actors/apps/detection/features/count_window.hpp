#pragma once

#include <algorithm>
#include <utility>

#include "actors/apps/detection/base/flow_record.hpp"
#include "actors/apps/detection/network/network_past.hpp"

namespace troupe::detection {

/// A host has a past once it has been active in so many earlier windows.
inline constexpr float min_past_windows = 3;

/// What a count was in the earlier windows in which its host was active.
class usual_count {
 public:
  /// Once the mean is known, a window can raise it only a little, so that an attack stays unusual.
  void learn(float count) {
    if (windows_ >= min_past_windows) count = std::min(count, 2 * mean_ + 10);
    windows_ = std::min(windows_ + 1, max_windows);
    mean_ += (count - mean_) / windows_;
  }
  /// For something that a host does for the first time. If the host has a past, the usual count is 0.
  void begin_after(float host_windows) {
    if (host_windows >= min_past_windows) windows_ = std::max(windows_, min_past_windows);
  }
  void keep(past_facts& facts, std::string_view name) {
    if (!facts.has(name, windows_ > 0)) return;
    if (facts.is_reading()) windows_ = min_past_windows;  // Format 1 has only the mean.
    facts(name, mean_, windows_);
  }
  [[nodiscard]] float value() const { return windows_ >= min_past_windows ? mean_ : missing; }

 private:
  static constexpr float max_windows = 60;
  float mean_ = 0;
  float windows_ = 0;
};

/// Counts that begin anew after `Seconds`. A window begins with its first record and not on the clock,
/// so that shifted times change nothing.
template <class Counts, int Seconds>
struct count_window {
  static constexpr traffic_time length = std::chrono::seconds(Seconds);
  static constexpr traffic_time never = traffic_time::min();

  /// Returns false for a record that is too old to count. Passes a window that ends to `learn`,
  /// unless it is suspect.
  template <class Learner>
  bool admit(traffic_time time, const Learner& learn) {
    // Exporters hold flows back for a minute. If all records are older still, the clock was set back.
    constexpr traffic_time max_delay = length + std::chrono::minutes(1);
    constexpr int max_late_in_a_row = 16;
    if (std::exchange(awaits_replay, false) && time < start + length) *this = {};
    const bool is_late = time + max_delay < start;
    if (is_late && ++late_in_a_row < max_late_in_a_row) return false;
    late_in_a_row = 0;
    if (!is_late && time < start + length) return true;
    if (has_begun() && !is_suspect) learn(counts);
    is_suspect = false;
    counts = {};
    start = time;
    return true;
  }
  bool admit(traffic_time time) {
    return admit(time, [](const Counts&) {});
  }
  [[nodiscard]] bool has_begun() const { return start != never; }
  /// `values` are the members of `counts`.
  void keep(past_facts& facts, std::string_view name, auto&... values) {
    if (!facts.has(name, has_begun())) return;
    facts(name, start, is_suspect, values...);
    if (facts.is_reading()) awaits_replay = facts.is_replayed();
  }

  traffic_time start = never;
  Counts counts = {};
  std::uint8_t late_in_a_row = 0;
  bool is_suspect = false;     // It holds an attack, which must not become usual.
  bool awaits_replay = false;  // It was restored, and begins anew if its records come again.
};

/// Lets something count once in each window.
struct window_mark {
  bool is_new_in(traffic_time window_start) {
    return std::exchange(start, window_start) != window_start;
  }
  traffic_time start = traffic_time::min();
};

}  // namespace troupe::detection
