#pragma once

#include <string>
#include <vector>

#include "actors/modules/rollouts/gate_rule.hpp"
#include "actors/modules/rollouts/judge.hpp"

// The records of this module in the store: JSON objects with the member "format". A release may add members
// without a new format, since readers skip those that they do not know and keep defaults for missing ones.

namespace troupe::rollouts {

inline constexpr int record_format = 1;

/// A reward for a call that another node has served.
struct passed_reward {
  std::string service;
  std::uint64_t call = 0;
  double value = 0;
};
struct reward_batch {
  std::vector<passed_reward> rewards = {};
};

/// For `plan`, `node_report`, `step_tally`, `gate_rule` and `reward_batch`.
template <class Record>
[[nodiscard]] std::string encode(const Record& record);
/// Throws std::runtime_error if the text is damaged or of a later format.
template <class Record>
[[nodiscard]] Record decode(const std::string& text);

}  // namespace troupe::rollouts
