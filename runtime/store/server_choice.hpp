#pragma once

#include <troupe/ids.hpp>

#include <atomic>
#include <cstddef>
#include <mutex>
#include <optional>
#include <string>

namespace troupe::store {

/// Each promotion of a standby begins a higher timeline (PostgreSQL's manual, "Timelines"). Both are empty if unknown.
struct server_history {
  std::string system;    // the same for a primary and its standbys
  std::string timeline;  // eight hexadecimal digits

  [[nodiscard]] bool is_ahead_of(const server_history& other) const {
    return system == other.system && timeline > other.timeline;
  }
};

/// Remembers which of several servers was taken, so that a former primary does not win while the present one has a short outage.
/// Thread-safe.
class server_choice {
 public:
  static constexpr duration time_of_doubt = std::chrono::seconds(30);

  [[nodiscard]] bool has_taken(std::uint64_t generation) const {
    const std::lock_guard hold(lock_);
    return generation == generation_;
  }
  /// The place in the list of the server to try first, so that a new connection does not wait for one that is down.
  [[nodiscard]] std::size_t first_to_try() const { return first_to_try_; }
  void try_first(std::size_t index) { first_to_try_ = index; }
  /// It refuses a server that is behind the one taken, until no better one was offered for `time_of_doubt`.
  [[nodiscard]] bool take(std::uint64_t generation, const server_history& history, time_point now) {
    const std::lock_guard hold(lock_);
    if (history_.is_ahead_of(history)) {
      if (!first_doubt_ || now - latest_doubt_ > time_of_doubt) first_doubt_ = now;
      latest_doubt_ = now;
      if (now - *first_doubt_ < time_of_doubt) return false;
    }
    generation_ = generation;
    history_ = history;
    first_doubt_.reset();
    return true;
  }

 private:
  std::atomic<std::size_t> first_to_try_ = 0;
  mutable std::mutex lock_;
  std::uint64_t generation_ = 0;
  server_history history_;
  std::optional<time_point> first_doubt_;
  time_point latest_doubt_;
};

}  // namespace troupe::store
