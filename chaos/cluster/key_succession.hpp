#pragma once

#include <troupe/ids.hpp>

#include <cstdint>
#include <map>
#include <string>

namespace troupe::chaos {

/// Checks that a key in memory never has two owners. A key may lose its state and begin anew. But from then on the lost
/// state must take no request, other than those that were made before.
class key_succession {
 public:
  struct change {
    std::string key;
    std::uint64_t request = 0;
    std::uint64_t predecessor = 0;  // the last request in the state that it changes; 0 for none
    time_point call_time;
    time_point time;
  };

  /// Returns false if the change breaks the rule.
  [[nodiscard]] bool add(const change& next) {
    if (const auto lost = loss_times_.find(next.predecessor); lost != loss_times_.end()) {
      loss_times_.emplace(next.request, lost->second);
      return next.call_time <= lost->second;
    }
    std::uint64_t& latest = latest_[next.key];
    if (latest != next.predecessor && latest != 0) loss_times_.emplace(latest, next.time);
    latest = next.request;
    return true;
  }

 private:
  std::map<std::string, std::uint64_t> latest_;     // requests by key
  std::map<std::uint64_t, time_point> loss_times_;  // by the last request of a state
};

}  // namespace troupe::chaos
