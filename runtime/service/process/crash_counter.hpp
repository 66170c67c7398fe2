#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>

namespace troupe::detail {

/// Counts the crashes of one version, and those of them that have different causes. A bad request ends a process
/// with each attempt, and its sender may repeat it, which says nothing more about the version.
class crash_counter {
 public:
  static constexpr std::size_t max_remembered = 256;

  /// The request that was running, and the hash of its routing key. 0 means none.
  struct cause {
    std::uint64_t request = 0;
    std::uint64_t key = 0;
  };

  void record(cause crash) {
    ++total_;
    if (std::ranges::count(requests_, crash.request) > 0)
      return remember(poisoned_keys_, crash.key);
    remember(requests_, crash.request);
    if (std::ranges::count(poisoned_keys_, crash.key) == 0) ++independent_;
  }

  [[nodiscard]] std::uint64_t total() const noexcept { return total_; }
  [[nodiscard]] std::uint64_t independent() const noexcept { return independent_; }

 private:
  static void remember(std::deque<std::uint64_t>& latest, std::uint64_t value) {
    if (value == 0 || std::ranges::count(latest, value) > 0) return;
    if (latest.size() == max_remembered) latest.pop_front();
    latest.push_back(value);
  }

  std::uint64_t total_ = 0;
  std::uint64_t independent_ = 0;
  std::deque<std::uint64_t> requests_;
  std::deque<std::uint64_t> poisoned_keys_;
};

}  // namespace troupe::detail
