#pragma once

#include <troupe/result.hpp>
#include <troupe/rollout_options.hpp>

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "actors/modules/rollouts/tally.hpp"

// Which versions of one service get which calls, and how the orders of operators change that.

namespace troupe::rollouts {

/// How near the verdict was to a failure and to a pass: each is reached at 1.
struct course_point {
  store_time time{0};
  double percent = 0;
  double fail = 0;
  double pass = 0;

  friend bool operator==(const course_point&, const course_point&) = default;
};

[[nodiscard]] inline bool is_bound(const rollout_options& options) {
  return !options.objectives.empty() || !options.alerts.empty();
}

struct rollout {
  std::uint64_t id = 0;
  std::uint64_t salt = 0;
  std::vector<std::string> versions = {};
  rollout_options options = {};
  bool is_rollback = false;
  rollout_phase phase = rollout_phase::none;
  std::uint32_t step = 0;
  store_time started{0};
  store_time since{0};          // when its step began, or when it ended
  store_time missing_since{0};  // No node has had its versions ready since. 0 if one has.
  std::string reason = {};      // why it is held or has ended
  std::vector<course_point> course = {};
  std::string failed_trace = {};      // as in `step_tally`
  participant_map participants = {};  // at its start, since one may die before it has reported
  store_time passed{0};    // when a shadow, or the last step of a canary, has passed; otherwise 0
  bool is_paused = false;  // While it waits, its versions get no calls.

  [[nodiscard]] bool is_open() const noexcept {
    return phase == rollout_phase::loading || splits();
  }
  /// Whether its versions get calls or copies.
  [[nodiscard]] bool splits() const noexcept;
  /// Whether it is a shadow that its verdict ends.
  [[nodiscard]] bool is_judged_shadow() const;
  /// It has no trial: its version becomes the active one when it is loaded.
  [[nodiscard]] bool is_activation() const noexcept;
  /// The share of each version in the present step.
  [[nodiscard]] std::vector<double> percents() const;
  [[nodiscard]] double total_percent() const;
  [[nodiscard]] const rollout_criteria& criteria() const;
  [[nodiscard]] step_tally empty_tally() const;

  friend bool operator==(const rollout&, const rollout&) = default;
};

struct plan {
  std::string primary;
  std::string previous = {};
  store_time primary_since{0};
  rollout latest = {};
  std::vector<std::string> withdrawn = {};  // the last 100 that were taken back; never "best"
  // The rollout before `latest` that failed last, for nodes that did not read the plan between the two.
  std::optional<rollout> earlier_failure = {};

  friend bool operator==(const plan&, const plan&) = default;
};

/// What has happened to a plan, for the audit log. Without an action, nothing has.
struct change {
  std::string action = {};
  std::string detail = {};
};

/// What an order needs from outside.
struct order_moment {
  store_time now{0};
  std::uint64_t random = 0;
};

// `rollouts_handle` documents these. After an error, the plan is unchanged.
[[nodiscard]] result<change> start(plan& target, std::vector<std::string> versions,
                                   rollout_options options, order_moment moment);
[[nodiscard]] result<change> activate(plan& target, const std::string& version,
                                      order_moment moment);
[[nodiscard]] result<change> abort(plan& target, order_moment moment);
[[nodiscard]] result<change> roll_back(plan& target, order_moment moment);

/// Whether a version that may have answered calls was taken back between these two plans.
[[nodiscard]] bool takes_back_answers(const plan& before, const plan& after);

/// Ends the open rollout in one of the last three phases.
[[nodiscard]] change conclude(plan& target, rollout_phase phase, std::string reason,
                              store_time now);
/// Ends it by making this version the active one.
[[nodiscard]] change commit(plan& target, std::string version, const std::string& reason,
                            store_time now);

}  // namespace troupe::rollouts
