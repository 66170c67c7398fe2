#pragma once

#include <troupe/ids.hpp>
#include <troupe/module/metric_registry.hpp>

#include <map>
#include <memory>
#include <string>
#include <vector>

namespace troupe::rollouts {

/// Removes the series of versions that are gone, so that versions which come and go do not fill /metrics. Not
/// thread-safe.
class unused_series {
 public:
  /// A scraper must still see their last values.
  static constexpr duration grace_time = std::chrono::minutes(5);

  /// The series that `metric_registry::remove_series` selects stay for as long as any of their users exists.
  void keep_for(const std::weak_ptr<const void>& user, std::string prefix,
                metric_registry::label_values labels) {
    entries_[{std::move(prefix), std::move(labels)}].users.push_back(user);
  }

  void sweep(metric_registry& metrics, time_point now) {
    for (auto position = entries_.begin(); position != entries_.end();) {
      auto& [selector, use] = *position;
      if (!use.users.empty()) use.last_use = now;
      std::erase_if(use.users, [](const auto& user) { return user.expired(); });
      const bool is_over = now - use.last_use >= grace_time;
      if (is_over) metrics.remove_series(selector.first, selector.second);
      position = is_over ? entries_.erase(position) : std::next(position);
    }
  }

 private:
  struct entry {
    std::vector<std::weak_ptr<const void>> users;
    time_point last_use;
  };

  std::map<std::pair<std::string, metric_registry::label_values>, entry> entries_;
};

}  // namespace troupe::rollouts
