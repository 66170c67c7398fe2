#pragma once

#include <cstdint>
#include <string>

#include <troupe/ids.hpp>
#include "runtime/cli/console.hpp"

namespace troupe::cli {

/// Shows on one line of the error stream how far a long task is. The line appears only on a
/// terminal and only after one second. It is redrawn at most ten times a second and erased at the
/// end.
class progress_line {
 public:
  progress_line(console& io, time_point started) : io_(io), started_(started) {}
  ~progress_line() { clear(); }
  progress_line(const progress_line&) = delete;
  progress_line& operator=(const progress_line&) = delete;

  void show_reading(const std::string& input, std::uint64_t done, std::uint64_t total,
                    time_point now);
  void show_discovery(const std::string& input, std::size_t groups_done, std::size_t groups,
                      const std::string& group, duration elapsed, duration budget, time_point now);
  void clear();

 private:
  [[nodiscard]] bool is_due(time_point now) const;
  void draw(const std::string& text, time_point now);

  console& io_;
  time_point started_;
  time_point last_drawn_{};
  bool visible_ = false;
};

}  // namespace troupe::cli
