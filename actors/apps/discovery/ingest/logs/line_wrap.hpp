#pragma once

#include <cstddef>
#include <map>

namespace troupe::logs {

/// Learns from the rows of a sample at which width a log wraps its messages. It does so if bare rows follow only
/// the widest ones, and some of them are a shorter rest.
class line_wrap {
 public:
  /// `bytes` is 0 for a line without any. A bare row has neither a time nor other marks.
  void add(std::size_t bytes, bool is_bare, bool is_indented) {
    const bool goes_on = is_bare && bytes > 0 && last_bytes_ > 0;
    if (goes_on) ++followed_[last_bytes_];
    // Two rows that begin alike may as well be a request and its response.
    if (goes_on && bytes < last_bytes_ && (is_indented || repeats_width_)) ++rests_[last_bytes_];
    repeats_width_ = goes_on && bytes == last_bytes_;
    last_bytes_ = bytes;
  }

  /// Returns the bytes of a full row, or 0 if the log does not wrap.
  [[nodiscard]] std::size_t width() const {
    if (rests_.empty()) return 0;
    const auto [bytes, rests] = *rests_.rbegin();
    std::size_t others = 0;
    for (const auto& [size, count] : followed_) others += size == bytes ? 0 : count;
    return bytes >= 8 && rests >= 2 && others * 5 < rests ? bytes : 0;
  }

 private:
  std::map<std::size_t, std::size_t> followed_;  // how often a bare row follows one of each width
  std::map<std::size_t, std::size_t> rests_;     // how often it is shorter
  std::size_t last_bytes_ = 0;
  bool repeats_width_ = false;
};

}  // namespace troupe::logs
