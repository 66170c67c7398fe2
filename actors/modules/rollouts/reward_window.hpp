#pragma once

#include <troupe/ids.hpp>

#include <cstdint>
#include <deque>
#include <optional>
#include <unordered_map>
#include <vector>

namespace troupe::rollouts {

/// Collects the rewards of each unit for a fixed time after its first call. A unit counts only when that
/// time is over, so that a version gains nothing by early rewards.
class reward_window {
 public:
  static constexpr std::size_t max_calls = 200'000;  // that wait; further ones get no reward
  static constexpr std::size_t max_keys = 500'000;

  struct closed_unit {
    std::uint32_t arm = 0;
    std::optional<double> mean = {};  // `nullopt` if none was reported
  };

  explicit reward_window(duration wait) : wait_(wait) {}

  /// `unit` is 0 for a call without a key.
  void add_call(request_id id, std::uint64_t unit, std::uint32_t arm, time_point now);
  /// Returns false if no such call waits. Only the first reward of a call counts.
  bool add_reward(request_id id, double value);
  /// Returns the oldest unit whose time is over.
  [[nodiscard]] std::optional<closed_unit> take_due(time_point now);

 private:
  struct open_unit {
    std::uint32_t arm = 0;
    time_point due;
    double sum = 0;
    std::uint32_t rewards = 0;
    std::vector<request_id> calls = {};
  };

  duration wait_;
  std::deque<open_unit> open_;
  std::uint64_t first_serial_ = 0;  // of `open_`
  std::size_t waiting_calls_ = 0;
  std::unordered_map<request_id, std::uint64_t> serial_of_call_;
  std::unordered_map<std::uint64_t, std::uint64_t> serial_of_unit_;  // also of closed ones
};

}  // namespace troupe::rollouts
