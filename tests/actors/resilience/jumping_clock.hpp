#pragma once

#include "tests/actors/resilience/seeded_rng.hpp"

namespace troupe::test {

/// A clock whose readings are sometimes late or set back. A model uses `now`, which never goes back,
/// and the class under test must get each `reading`.
struct jumping_clock {
  time_point now = time_point{} + std::chrono::hours(10'000);
  time_point reading = now;
  duration set_back{0};

  /// Advances by `step`, or stands still while the reading goes back.
  void advance(duration step, seeded_rng& rng) {
    using namespace std::chrono_literals;
    duration lateness{0};
    if (is_running && rng.one_in(100)) {
      set_back += rng.pick<duration>({1s + 1ns, 3s, 1h});
    } else if (is_running && rng.one_in(50)) {
      lateness = rng.pick<duration>({1ns, 7ms, 1s});
    } else {
      now += step;
    }
    is_running = true;
    reading = now - set_back - lateness;
  }

  /// Returns what the clock will show at a deadline. The maximum stands for "never".
  [[nodiscard]] time_point reading_at(time_point time) const {
    return time == time_point::max() ? time : time - set_back;
  }

  bool is_running = false;
};

}  // namespace troupe::test
