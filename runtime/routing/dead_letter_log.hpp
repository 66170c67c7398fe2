#pragma once

#include <troupe/module/dead_letter.hpp>

#include <cstddef>
#include <deque>
#include <utility>

namespace troupe::routing {

/// Keeps the latest dead letters, the oldest first.
class dead_letter_log {
 public:
  explicit dead_letter_log(std::size_t limit) : limit_(limit) {}

  void add(dead_letter letter) {
    letters_.push_back(std::move(letter));
    if (letters_.size() > limit_) letters_.pop_front();
  }

  [[nodiscard]] const std::deque<dead_letter>& letters() const noexcept { return letters_; }

 private:
  std::size_t limit_;
  std::deque<dead_letter> letters_;
};

}  // namespace troupe::routing
