#pragma once

#include <troupe/ids.hpp>

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::isolation {

/// Cuts what a process prints into a limited number of lines for the log, and keeps its end.
class output_lines {
 public:
  static constexpr std::size_t max_line_bytes = 1024;  // A longer line counts as several.
  static constexpr std::size_t max_lines_per_second = 100;
  static constexpr std::size_t max_tail_bytes = 1024;

  [[nodiscard]] std::vector<std::string> add(std::string_view bytes, time_point now) {
    tail_.append(bytes.substr(bytes.size() - std::min(bytes.size(), max_tail_bytes)));
    tail_.erase(0, tail_.size() - std::min(tail_.size(), max_tail_bytes));
    if (now >= second_end_) {
      second_end_ = now + std::chrono::seconds(1);
      lines_left_ = max_lines_per_second;
    }
    std::vector<std::string> lines;
    for (; !bytes.empty() && lines_left_ > 0; bytes.remove_prefix(1)) {
      if (bytes.front() != '\n') line_.push_back(bytes.front());
      if (line_.empty() || (bytes.front() != '\n' && line_.size() < max_line_bytes)) continue;
      lines.push_back(std::exchange(line_, {}));
      --lines_left_;
    }
    dropped_bytes_ += bytes.size();
    return lines;
  }

  /// The bytes that were beyond the limit since the last call.
  [[nodiscard]] std::uint64_t take_dropped_bytes() { return std::exchange(dropped_bytes_, 0); }
  [[nodiscard]] const std::string& tail() const noexcept { return tail_; }

 private:
  std::string line_;
  std::string tail_;
  time_point second_end_ = time_point::min();
  std::size_t lines_left_ = 0;
  std::uint64_t dropped_bytes_ = 0;
};

}  // namespace troupe::isolation
