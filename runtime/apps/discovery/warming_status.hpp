#pragma once

#include <mutex>
#include <optional>
#include <utility>

#include <troupe/error.hpp>
#include <troupe/ids.hpp>

namespace troupe::detail {

/// The state of the warming of a node's cache. Thread-safe.
class warming_status {
 public:
  /// The warming begins. It may delay the readiness of the node until this time.
  void begin(time_point until) {
    const std::lock_guard hold(lock_);
    until_ = until;
  }

  void finish(error error, time_point now) {
    const std::lock_guard hold(lock_);
    until_.reset();
    error_ = std::move(error);
    ended_ = now;
  }

  [[nodiscard]] bool is_running() const {
    const std::lock_guard hold(lock_);
    return until_.has_value();
  }

  [[nodiscard]] bool delays_readiness(time_point now) const {
    const std::lock_guard hold(lock_);
    return until_ && now < *until_;
  }

  /// The error of the warming, or that it takes too long. An error is reported for `max_age` only:
  /// after that the missing entries would have expired anyway.
  [[nodiscard]] error problem(time_point now, duration max_age) const {
    const std::lock_guard hold(lock_);
    if (until_ && now >= *until_) return {errc::unavailable, "the warming has not ended"};
    return now - ended_ < max_age ? error_ : error{};
  }

 private:
  mutable std::mutex lock_;
  std::optional<time_point> until_;
  error error_;
  time_point ended_;
};

}  // namespace troupe::detail
