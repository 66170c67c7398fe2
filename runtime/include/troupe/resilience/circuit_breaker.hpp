#pragma once

#include <troupe/breaker_state.hpp>
#include <troupe/resilience/call_window.hpp>
#include <troupe/resilience/failure_baseline.hpp>
#include <troupe/resilience/monotonic_time.hpp>
#include <troupe/resilience/slot_table.hpp>

#include <chrono>
#include <cstdint>
#include <optional>

namespace troupe::resilience {

/// Stops calls to a dependency that fails or is slow, and then tests with a few calls whether it
/// has recovered. Pure: the caller passes the time, which may jump.
///
///   closed ----(1)----> open ----(2)----> half_open
///     ^                  ^                  |   |
///     |                  +-------(3)--------+   |
///     +--------------------------(4)------------+
///
///   (1) The rate of failed or slow calls reaches its threshold, or `silent_calls` calls in a row
///       found the dependency unresponsive.
///   (2) `open_time` has passed and a call arrives.
///   (3) The rate of failed or slow probes reaches its threshold, or `half_open_time` has passed.
///   (4) Both rates are below their thresholds after the results of `probes` probes.
///
/// In any state force_open leads to forced_open, force_closed to forced_closed, and reset to
/// closed.
///
/// As in Resilience4j, the rates are taken over a window of calls and evaluated once it contains
/// `minimum_calls`. The thresholds are fixed or follow the baseline. An unresponsive dependency
/// does not need to reach a rate: `silent_calls` such calls in a row open the breaker at once,
/// whatever the window contains. Finagle's consecutive failures are similar, but here failed calls
/// do not count, because they were answered. A good call that completes the minimum opens the
/// breaker only within 10 s of a bad one, since an outage that has ended needs no protection.
///
/// While half open, exactly `probes` permits are in use or answered, never more. A permit that
/// comes back without evidence (`ignored`: cancelled, or the caller died) is granted again. A
/// permit that is not back `report_time` after the deadline of its call, or after `probe_time`, is
/// lost and counts as failed, since nobody answered. Results of calls from an earlier state are
/// ignored.
///
/// It does not time out the calls of the closed state: the caller reports them as failed. If a
/// permit of the closed state is lost, nothing happens.
class circuit_breaker {
 public:
  using state = breaker_state;
  using outcome = call_outcome;
  /// The maximum time from the deadline of a call until its caller reports that the call has timed
  /// out.
  static constexpr duration report_time = std::chrono::milliseconds(100);
  enum class cause : std::uint8_t {
    failure_rate,
    slow_rate,
    unresponsive,
    open_time_over,
    probes_passed,
    probes_failed,
    half_open_timed_out,
    manual
  };

  struct options {
    call_window::options window = {};
    std::uint32_t minimum_calls = 20;
    double failure_threshold = 0.5;  // fraction of failed calls that opens the breaker
    double slow_threshold = 0.8;     // fraction of slow calls that opens it; > 1 means never
    // A call is slow if it takes longer than `slow_call` and longer than `slow_factor` times its
    // expected duration.
    duration slow_call = std::chrono::seconds(1);
    double slow_factor = 8;
    // Unresponsive calls in a row that open the breaker. 0 means that they only count as failed.
    std::uint32_t silent_calls = 0;
    duration open_time = std::chrono::seconds(10);
    std::uint32_t probes = 5;
    duration probe_time = std::chrono::seconds(10);      // limit for the result of one probe
    duration half_open_time = std::chrono::seconds(30);  // limit for the results of all probes
    bool adaptive = false;                               // the thresholds follow the baseline
    failure_baseline::options baseline = {};
  };

  /// Permission for one call. It is returned with `record`.
  struct permit {
    std::uint64_t generation = 0;       // generation of the state that granted it
    slot_table<time_point>::key probe;  // none if the breaker was closed

    friend bool operator==(const permit&, const permit&) = default;
  };

  struct change {
    state from = state::closed;
    state to = state::closed;
    cause reason = cause::manual;
    double failure_rate = 0;  // the rates that caused the change
    double slow_rate = 0;

    friend bool operator==(const change&, const change&) = default;
  };

  struct decision {
    std::optional<permit> granted;
    duration retry_after{0};  // if there is no permit
    std::optional<change> changed;
  };

  explicit circuit_breaker(options settings);

  /// Asks for permission for a call with this deadline. A call whose deadline has passed is never
  /// used as a probe.
  [[nodiscard]] decision try_acquire(time_point now, time_point deadline = time_point::max());
  /// Returns a permit with the outcome of its call, how long the call took, and how long it should
  /// have taken (0 means unknown). To be called at most once for each permit.
  [[nodiscard]] std::optional<change> record(permit granted, outcome result, duration elapsed,
                                             time_point now, duration expected = duration{0});
  /// Applies changes that only depend on time. Calling it at `next_due` is only necessary to learn
  /// of them without delay.
  [[nodiscard]] std::optional<change> tick(time_point now);
  [[nodiscard]] std::optional<time_point> next_due();

  [[nodiscard]] std::optional<change> force_open(time_point now);
  [[nodiscard]] std::optional<change> force_closed(time_point now);
  /// Closes the breaker and clears its counts. The learned baseline stays.
  [[nodiscard]] std::optional<change> reset(time_point now);
  /// Executes one of the three commands above.
  [[nodiscard]] std::optional<change> apply(breaker_order order, time_point now);

  [[nodiscard]] state current_state() const noexcept { return state_; }
  [[nodiscard]] std::uint64_t generation() const noexcept { return generation_; }
  /// The total number of probes whose result was never reported.
  [[nodiscard]] std::uint64_t probes_lost() const noexcept { return probes_lost_; }
  /// Whether the result of this probe is still expected.
  [[nodiscard]] bool expects(std::uint64_t probe) { return probes_.find({probe}) != nullptr; }
  /// The part of the state that callers need.
  [[nodiscard]] breaker_view view() const noexcept;
  [[nodiscard]] call_window::tally tally(time_point now);
  /// The state and statistics for operators.
  [[nodiscard]] breaker_status status(time_point now);
  [[nodiscard]] double failure_threshold() const;
  [[nodiscard]] double slow_threshold() const;

 private:
  [[nodiscard]] std::optional<change> move(state to, cause reason, time_point now,
                                           call_window::tally evidence = {});
  [[nodiscard]] std::optional<change> evaluate_window(time_point now);
  [[nodiscard]] std::optional<change> evaluate_probes(time_point now);
  [[nodiscard]] std::optional<change> advance(time_point now);
  [[nodiscard]] bool is_slow(duration elapsed, duration expected) const noexcept;
  void count_probe(bool failed, bool slow);
  [[nodiscard]] decision grant_probe(time_point now, time_point deadline,
                                     std::optional<change> changed);

  options settings_;
  monotonic_time time_;
  state state_ = state::closed;
  std::uint64_t generation_ = 1;
  time_point until_;  // open: end of open_time; half open: end of half_open_time
  time_point last_bad_call_;
  call_window window_;
  failure_baseline failures_;
  failure_baseline slowness_;
  slot_table<time_point> probes_;  // granted probes, with the time when each counts as lost
  call_window::tally probed_;
  std::uint64_t probes_lost_ = 0;
  std::uint32_t unanswered_calls_ = 0;  // since the last call that was answered
};

}  // namespace troupe::resilience
