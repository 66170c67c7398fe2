#pragma once

#include <troupe/rng.hpp>

#include <deque>
#include <optional>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "actors/modules/rollouts/answer_sampler.hpp"
#include "actors/modules/rollouts/cross_check.hpp"
#include "actors/modules/rollouts/plan.hpp"
#include "actors/modules/rollouts/reward_window.hpp"

namespace troupe::rollouts {

/// Assigns the calls of one node to the versions during one step of a rollout, and counts their outcomes.
///
/// Outcomes count in the order of the calls, because otherwise the faster version would report first. When
/// the errors on this node alone prove a failure, it raises an alarm and assigns no further call to a new
/// version, without waiting for the judge or the store.
class step_recorder {
 public:
  static constexpr std::size_t max_open_calls = 1'000'000;
  static constexpr std::size_t max_keys = 250'000;  // Beyond these, only a key's first loss counts.
  static constexpr std::size_t max_repeats = 1000;  // of known contents that are evidence
  static constexpr std::size_t max_passed_keys = 256;

  struct call {
    std::string_view routing_key = {};
    request_id id = {};
    std::uint64_t content = 0;  // see `version_query`
    bool is_nested = false;     // Without a key, all such calls with one id are one unit.
  };
  struct assignment {
    std::uint32_t arm = 0;     // 0 is the active version
    std::uint64_t serial = 0;  // 0 if the outcome is no evidence
  };
  struct outcome {
    bool has_failed = false;
    duration elapsed{0};
    std::optional<double> confidence = {};
    bool is_fault = false;  // see `cross_check`
  };

  /// `slow` is the limit that the step before has measured, or 0. `active_name` is for the alarm.
  step_recorder(const rollout& running, std::uint64_t seed, duration slow = {},
                const char* active_name = "the active version");

  /// This node is one of `nodes` that get calls. Each key is evidence on only one of them. With `members`, a hash
  /// of these nodes, the tally passes the first keys of the others on to them.
  void set_rank(std::uint32_t rank, std::uint32_t nodes, std::uint32_t members = 0) noexcept;
  /// Counts the keys that other nodes have passed to this one. It may get them any number of times.
  void adopt_keys(const step_tally& others);

  [[nodiscard]] assignment assign(const call& incoming, time_point now);
  /// Whether the answer of the call that was just assigned belongs into the tally.
  [[nodiscard]] bool samples_answer(const call& incoming, std::uint32_t arm);
  /// To be called once for each assignment that has a serial.
  void finish(std::uint64_t serial, const outcome& result);
  /// `value` is within the range. Returns false if the call does not wait for a reward here.
  bool add_reward(request_id id, double value);
  /// Counts the units whose time for rewards is over, and the calls behind one that takes seconds.
  void pass_time(time_point now);

  [[nodiscard]] step_tally& tally() noexcept { return tally_; }
  [[nodiscard]] const rollout_options& options() const noexcept { return options_; }
  [[nodiscard]] duration slow() const noexcept { return slow_; }

 private:
  struct open_call {
    std::uint64_t unit = 0;  // 0 without a key
    duration elapsed{-1};    // negative until it has ended
    std::uint32_t arm = 0;
    bool has_failed = false;
    bool is_fault = false;
    bool is_cross_checked = false;
  };

  struct streak {
    std::uint32_t failures = 0;
    bool has_active_success = false;
  };

  [[nodiscard]] bool owns(std::uint64_t unit) const noexcept;
  [[nodiscard]] std::uint32_t arm_of(std::uint64_t unit) const noexcept;
  [[nodiscard]] bool is_new(std::uint64_t content);
  void count(const open_call& ended);
  void count_unit(std::uint64_t unit, std::uint32_t arm, std::uint8_t losses);
  void pass_key(std::uint64_t unit, bool is_first_call, std::uint8_t losses);
  void count_cross_checked(const open_call& ended);
  void count_in_order();
  void count_streak(const open_call& ended);
  void close_rewards(time_point now);
  void count_own_error(std::uint32_t arm);
  void measure_slow(duration elapsed);

  std::uint64_t salt_;
  const char* active_name_;
  std::vector<std::string> versions_;
  std::vector<double> percents_;
  std::vector<std::uint32_t> bucket_ends_;  // of each new version
  rollout_options options_;
  rollout_criteria criteria_;
  rng random_;
  std::uint32_t rank_ = 0;
  std::uint32_t nodes_ = 1;
  std::uint32_t members_ = 0;
  duration slow_;
  std::vector<duration> first_times_;  // of the active version, until `slow_` is known
  std::deque<open_call> open_;
  std::uint64_t first_serial_ = 1;
  std::unordered_map<std::uint64_t, open_call> overdue_;  // by serial; they count when they end
  std::uint64_t overdue_before_ = 0;
  std::uint64_t marked_serial_ = 0;
  time_point next_mark_;
  std::unordered_map<std::uint64_t, std::uint8_t> keys_;  // with the losses that each has had
  std::unordered_set<std::uint64_t> contents_;
  std::size_t repeats_ = 0;
  std::vector<std::uint64_t> own_errors_;  // by arm: units with an error, whoever owns them
  std::vector<streak> streaks_;
  std::optional<reward_window> rewards_;
  std::optional<cross_check> cross_check_;  // of a canary
  answer_sampler sampler_;
  step_tally tally_;
};

}  // namespace troupe::rollouts
