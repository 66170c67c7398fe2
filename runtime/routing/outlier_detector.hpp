#pragma once

#include <troupe/module/dispatch.hpp>

#include <cstdint>
#include <random>
#include <vector>

namespace troupe::routing {

/// Finds the workers that fail or are slow far more often than their siblings at the same time
/// (docs/decisions/0051-shed-and-eject-on-evidence.md).
///
///   healthy -- a strike --> suspect -- far worse --> accused -- two bad probes --> ejected
///      ^                     |   ^                      | a good probe                |
///      +------ no worse -----+   +----------------------+                             |
///      +------------------------------- a good probe ---------------------------------+
class outlier_detector {
 public:
  static constexpr duration first_ejection = std::chrono::seconds(5);
  static constexpr duration max_ejection = std::chrono::minutes(1);

  enum class outcome : std::uint8_t { success, failure, neutral };
  /// The order in which workers with equal load get jobs.
  enum class rank : std::uint8_t { on_trial, healthy, resting, last_resort, barred };

  explicit outlier_detector(std::uint64_t seed) : random_(seed) {}

  /// Adds the worker, or forgets its past.
  void reset(worker_index worker);
  /// Until the next `reset`, the worker is not evaluated and is no sibling of the others.
  void exclude(worker_index worker) {
    reset(worker);
    workers_[worker].is_excluded = true;
  }
  void record_start(const attempt& sent, time_point now);
  /// Returns whether this has ejected the worker, or has brought it back.
  bool record_end(const attempt& ended, outcome result, duration run_time, time_point now);

  [[nodiscard]] bool are_all_healthy() const noexcept { return unhealthy_ == 0; }
  [[nodiscard]] rank rank_of(worker_index worker, time_point now) const;
  [[nodiscard]] bool is_ejected(worker_index worker) const {
    return workers_[worker].state == health::ejected;
  }

 private:
  enum class health : std::uint8_t { healthy, suspect, accused, ejected };
  struct tally {
    std::uint64_t strikes = 0;
    std::uint64_t successes = 0;
  };
  struct worker_record {
    health state = health::healthy;
    tally own = {};                 // since it is a suspect
    tally all_before = {};          // `all_` at that time
    std::uint64_t next_strike = 0;  // in `all_.successes`
    std::uint32_t ejections = 0;    // in a row, with the probes
    time_point next_probe = {};
    std::uint64_t probe = 0;       // its `attempt::sequence`
    std::uint32_t bad_probes = 0;  // since it is accused
    bool has_yielded = false;      // A healthy sibling has got a job in its place.
    bool has_failed = false;       // at its latest job; otherwise it is only slow
    bool is_excluded = false;
    std::uint32_t failures = 0;  // in a row
    time_point rest_end = {};
    time_point last_end = {};
  };

  [[nodiscard]] bool is_slow(duration run_time);
  void count(worker_record& worker, bool is_bad);
  [[nodiscard]] health judge(const worker_record& suspect, bool was_bad) const;
  [[nodiscard]] bool awaits_evidence(const worker_record& suspect, time_point now) const;
  [[nodiscard]] bool has_healthy_worker() const;
  static void plan_rest(worker_record& worker, time_point now);
  static void accuse(worker_record& worker, time_point now);
  void end_probe(worker_record& worker, bool is_bad, time_point now);
  void change(worker_record& worker, health state);

  std::vector<worker_record> workers_;
  std::size_t unhealthy_ = 0;
  tally all_;
  // It is drawn for each job, so that no rhythm of bad requests keeps meeting one suspect.
  std::size_t on_trial_ = 0;
  duration median_run_time_{0};
  std::minstd_rand random_;
};

}  // namespace troupe::routing
