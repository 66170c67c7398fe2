#pragma once

#include <troupe/ids.hpp>

#include <cstddef>

namespace troupe::bridge {

/// How many sends may wait for the workers of a service: about as many as it has handled in the last 5 to 10 s. Its own queue has
/// room for far more, but those of a slow service would wait there until their deadline.
class send_window {
 public:
  static constexpr std::size_t min_size = 1;
  static constexpr duration period = std::chrono::seconds(5);

  [[nodiscard]] std::size_t size(time_point now) {
    advance(now);
    return min_size + ended_before_ + ended_;
  }
  void note_end(time_point now) {
    advance(now);
    ++ended_;
  }

 private:
  void advance(time_point now) {
    if (now - start_ < period) return;
    ended_before_ = now - start_ < 2 * period ? ended_ : 0;
    ended_ = 0;
    start_ = now;
  }

  time_point start_;
  std::size_t ended_ = 0;
  std::size_t ended_before_ = 0;
};

}  // namespace troupe::bridge
