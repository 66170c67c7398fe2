#pragma once

#include <troupe/module/child_spec.hpp>

#include <cstdint>
#include <optional>
#include <utility>

namespace troupe::supervision {

/// The state of one child as `restart_policy` sees it, with its rules and the times that matter.
///
///   waiting --start--> starting --started--> running --stop--> stopping --kill--> killed
///
/// A child can also be stopped while it starts. Once a child has ended, in any of these states,
/// `wait_until` leads back to `waiting` and `retire` to `ended`.
///
/// The class decides nothing beyond the pause before a restart. `start`, `stop` and `kill` throw
/// std::logic_error in a state that does not allow them.
class child_lifecycle {
 public:
  enum class phase : std::uint8_t {
    waiting,   // will be started
    starting,  // `start` was ordered
    running,
    stopping,  // `stop` was ordered
    killed,    // `kill` was ordered, but the child has not ended yet
    ended      // does not run and will not be started
  };

  explicit child_lifecycle(child_spec spec) : spec_(std::move(spec)) {}

  /// Begins the next incarnation and returns its number.
  incarnation_id start();
  /// The incarnation has started. If it was asked to stop meanwhile, it is still being stopped.
  void started(time_point now) noexcept;
  void stop(time_point now);
  void kill();
  /// The child does not run. It will be started at `start_time` or later.
  void wait_until(time_point start_time) noexcept;
  /// The child does not run and will not be started.
  void retire() noexcept;
  /// The child will be removed from its supervisor once it has ended.
  void mark_for_removal() noexcept { removal_requested_ = true; }

  /// Counts a restart after an unexpected end at `now` and returns the pause before it. Must be
  /// called before `wait_until`, because a child that has run for long enough begins anew with the
  /// shortest pause. `jitter` is a random number from U(0, 1).
  [[nodiscard]] duration next_pause(time_point now, double jitter) noexcept;

  [[nodiscard]] const child_spec& spec() const noexcept { return spec_; }
  [[nodiscard]] phase current() const noexcept { return phase_; }
  [[nodiscard]] incarnation_id incarnation() const noexcept { return incarnation_; }
  [[nodiscard]] bool removal_requested() const noexcept { return removal_requested_; }
  /// Whether any incarnation has started successfully.
  [[nodiscard]] bool has_run() const noexcept { return running_since_.has_value(); }
  /// Whether there is an actor, or will be once `start` has been executed.
  [[nodiscard]] bool is_alive() const noexcept {
    return phase_ != phase::waiting && phase_ != phase::ended;
  }
  /// Whether the end of the child was ordered, so that it is expected.
  [[nodiscard]] bool is_leaving() const noexcept {
    return phase_ == phase::stopping || phase_ == phase::killed;
  }
  /// While the child waits, the end of its pause. While it stops, the time to kill it, or
  /// time_point::max() without a limit.
  [[nodiscard]] time_point due() const noexcept { return due_; }

 private:
  child_spec spec_;
  phase phase_ = phase::waiting;
  incarnation_id incarnation_;
  time_point due_;
  std::optional<time_point> running_since_;  // of the latest incarnation that has started
  std::uint32_t consecutive_restarts_ = 0;   // without a stable run between them
  bool removal_requested_ = false;
};

}  // namespace troupe::supervision
