#pragma once

#include <troupe/ids.hpp>

#include <chrono>
#include <string>
#include <unordered_map>

namespace troupe::detail {

/// Decides which keys an open breaker holds back, so that keys which fail do not fail those that work.
///
/// It knows only the failures since the breaker was last closed. Before that, most successes do not reach the router, so
/// an earlier failure says little. It has no clock, and is not thread-safe.
class failing_keys {
 public:
  /// While other keys succeed, a failing one gets a trial of its own after `open_time`.
  explicit failing_keys(duration open_time) noexcept : open_time_(open_time) {}

  [[nodiscard]] bool holds_back(const std::string& key, bool has_state, time_point now) const {
    const bool has_successes = now < succeeds_until_;
    const auto found = failures_.find(std::hash<std::string>()(key));
    if (found == failures_.end()) return !has_state && !has_successes;
    return !has_successes || now < found->second + open_time_;
  }

  /// Beyond `max_keys`, the further ones are not held back.
  void record_failure(const std::string& key, time_point now) {
    const std::size_t hash = std::hash<std::string>()(key);
    if (failures_.size() < max_keys || failures_.contains(hash)) failures_[hash] = now;
  }
  /// `key` is null if it is not known.
  void record_success(const std::string* key, time_point now) {
    succeeds_until_ = now + success_memory;
    if (key != nullptr && !failures_.empty()) failures_.erase(std::hash<std::string>()(*key));
  }
  void record_closing() {
    if (!failures_.empty()) failures_ = decltype(failures_)();
  }

  static constexpr std::size_t max_keys = 100'000;
  static constexpr duration success_memory = std::chrono::seconds(10);

 private:
  const duration open_time_;
  time_point succeeds_until_ = time_point::min();
  std::unordered_map<std::size_t, time_point> failures_;  // the latest, by the hash of the key
};

}  // namespace troupe::detail
