#pragma once

#include <map>
#include <string>
#include <vector>

#include <troupe/ids.hpp>
#include "chaos/engine/system/fault_target.hpp"

namespace troupe::chaos {

/// Measures the time from the kill of an actor until its next incarnation accepts messages. At that
/// point it has been started, and its supervisor and the directory publish its handle.
class serving_times {
 public:
  void killed(const fault_target& target, time_point time) {
    kill_times_.try_emplace(target.text(), time);
  }
  void restarted(const fault_target& target, time_point time) {
    const auto found = kill_times_.find(target.text());
    if (found == kill_times_.end()) return;
    by_kind_[target.kind].push_back(time - found->second);
    kill_times_.erase(found);
  }
  [[nodiscard]] const std::map<actor_kind, std::vector<duration>>& by_kind() const noexcept {
    return by_kind_;
  }

 private:
  std::map<std::string, time_point> kill_times_;
  std::map<actor_kind, std::vector<duration>> by_kind_;
};

}  // namespace troupe::chaos
