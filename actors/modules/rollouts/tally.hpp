#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "actors/modules/rollouts/answer_tally.hpp"
#include "actors/modules/rollouts/betting_test.hpp"
#include "actors/modules/rollouts/participants.hpp"
#include "actors/modules/rollouts/worker_report.hpp"

// What nodes count during one step of a rollout. All numbers only grow, so a repeated report does no harm.

namespace troupe::rollouts {

/// A unit is a call without a routing key, or all calls with the same one.
struct loss_counts {
  std::uint64_t units = 0;
  std::uint64_t losses = 0;        // units whose first call had a loss
  std::uint64_t later_losses = 0;  // other units that have had one since

  friend bool operator==(const loss_counts&, const loss_counts&) = default;
};

struct sample_sums {
  std::uint64_t count = 0;
  double sum = 0;
  double squares = 0;

  void add(double value) noexcept { add({1, value, value * value}); }
  void add(const sample_sums& other) noexcept;
  [[nodiscard]] double mean() const noexcept;
  /// The standard error of the mean.
  [[nodiscard]] double uncertainty() const noexcept;

  friend bool operator==(const sample_sums&, const sample_sums&) = default;
};

struct arm_tally {
  std::uint64_t requests = 0;
  loss_counts errors = {};
  loss_counts slow = {};
  sample_sums rewards = {};  // by unit, scaled to 0..1
  std::uint64_t reported_rewards = 0;
  sample_sums confidence = {};

  friend bool operator==(const arm_tally&, const arm_tally&) = default;
};

struct shadow_example {
  std::string request;
  std::string primary;
  std::string shadow;

  friend bool operator==(const shadow_example&, const shadow_example&) = default;
};

struct shadow_tally {
  static constexpr std::size_t max_examples = 10;

  std::uint64_t same = 0;
  std::uint64_t different = 0;
  std::uint64_t failed = 0;
  std::uint64_t unanswered = 0;  // Of the errors, these had no response in time.
  std::uint64_t dropped = 0;     // The shadow was busy.
  std::vector<shadow_example> examples = {};

  /// Keeps it if there is room and no equal one.
  void keep(shadow_example example);

  friend bool operator==(const shadow_tally&, const shadow_tally&) = default;
};

/// What a node has seen of a routing key that another node counts.
struct passed_key {
  std::uint64_t unit = 0;
  std::uint32_t members = 0;      // the hash of the nodes among which that other one is chosen
  std::uint8_t first_losses = 0;  // These two are bits of `step_recorder`.
  std::uint8_t losses = 0;

  friend bool operator==(const passed_key&, const passed_key&) = default;
};

struct step_tally {
  std::uint64_t rollout = 0;  // its id
  std::uint32_t step = 0;
  std::vector<arm_tally> arms = {};  // the active version, and then those of the rollout
  bets reward_bets = {};             // of a canary
  shadow_tally shadow = {};
  std::string alarm = {};         // what a node has proven from its own calls alone
  std::string failed_trace = {};  // of a call that a new version has failed
  std::vector<passed_key> passed_keys = {};
  answer_tally answers = {};
  participant_map participants = {};
  worker_reports workers = {};

  /// Of another step of the same rollout it takes only the participants and the workers.
  void add(const step_tally& other);

  friend bool operator==(const step_tally&, const step_tally&) = default;
};

}  // namespace troupe::rollouts
