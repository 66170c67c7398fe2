#pragma once

#include <troupe/published.hpp>

#include <map>
#include <string>

namespace troupe::detail {

/// Why parts of a node that belong to no module are degraded, by their names in `/health`. Thread-safe.
class health_complaints {
 public:
  using reasons = std::map<std::string, std::string>;

  /// An empty reason withdraws the complaint.
  void set(const std::string& component, const std::string& reason) {
    if (reason.empty() && !reasons_.get()->contains(component)) return;
    reasons_.update([&](reasons& next) {
      next.erase(component);
      if (!reason.empty()) next.emplace(component, reason);
    });
  }
  [[nodiscard]] reasons all() const { return *reasons_.get(); }

 private:
  published<reasons> reasons_;
};

}  // namespace troupe::detail
