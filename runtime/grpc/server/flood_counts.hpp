#pragma once

#include <troupe/ids.hpp>

#include <chrono>
#include <cstdint>
#include <mutex>
#include <string>
#include <unordered_map>

namespace troupe::http {

/// Counts the floods and resets of HTTP/2 for each address, over all its connections. Thread-safe.
class flood_counts {
 public:
  /// Each new connection may flood up to its limits. So after this many have done so in a second, their
  /// address gets no further one until that second is over.
  static constexpr std::uint32_t max_floods_per_second = 10;
  /// Of one address. Many connections can fill the event loop while each stays below its own limit.
  static constexpr std::uint32_t max_resets_per_second = 3000;

  void count_flood(const std::string& client, time_point now) {
    const std::lock_guard hold(lock_);
    ++counts_of(client, now).floods;
  }
  /// Returns false if it is one too many.
  [[nodiscard]] bool count_reset(const std::string& client, time_point now) {
    const std::lock_guard hold(lock_);
    return ++counts_of(client, now).resets <= max_resets_per_second;
  }
  [[nodiscard]] bool has_flooded(const std::string& client, time_point now) const {
    const std::lock_guard hold(lock_);
    const auto found = counts_.find(client);
    return now < counts_until_ && found != counts_.end() &&
           found->second.floods >= max_floods_per_second;
  }

 private:
  struct counts {
    std::uint32_t floods = 0;
    std::uint32_t resets = 0;
  };

  counts& counts_of(const std::string& client, time_point now) {
    if (now >= counts_until_) {
      counts_.clear();
      counts_until_ = now + std::chrono::seconds(1);
    }
    return counts_[client];
  }

  mutable std::mutex lock_;                         // because all event loops count
  std::unordered_map<std::string, counts> counts_;  // of the current second, by address
  time_point counts_until_ = time_point::min();
};

}  // namespace troupe::http
