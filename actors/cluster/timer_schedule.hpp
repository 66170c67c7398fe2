#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "actors/cluster/cluster_context.hpp"

namespace troupe::cluster {

/// When each key of one service must be looked at for its timers. The key need not be in memory.
class timer_schedule {
 public:
  /// Replaces the time of the key. `time_point::max()` removes it.
  void set(const std::string& key, time_point due);
  /// The same unless the key has an earlier time.
  void bring_forward(const std::string& key, time_point due) {
    const auto found = by_key_.find(key);
    if (found == by_key_.end() || due < found->second) set(key, due);
  }
  /// Removes and returns a key whose time has come.
  [[nodiscard]] std::optional<std::string> next(time_point now);

 private:
  std::map<std::string, time_point> by_key_;
  std::set<std::pair<time_point, std::string>> by_time_;
};

inline constexpr std::uint32_t timers_version_with_outbox = 2;

/// `time_point::max()` if there is no timer.
[[nodiscard]] time_point first_due(const detail::key_timers& timers);

/// Timers leave a node with the times of its wall clock. No timers are no bytes.
[[nodiscard]] std::string encode_timers(const detail::key_timers& timers,
                                        const cluster_context& context);
/// Returns `bad_config` for bytes that this release cannot read.
[[nodiscard]] result<detail::key_timers> decode_timers(const std::string& bytes,
                                                       const cluster_context& context);

}  // namespace troupe::cluster
