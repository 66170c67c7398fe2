#pragma once

#include <troupe/ids.hpp>

#include "runtime/cli/console.hpp"

namespace troupe::cli {

/// Shows on one line of the error stream how far a long task is. The line appears only on a
/// terminal and only after one second. It is redrawn at most ten times a second and erased at the
/// end.
class progress_bar {
 public:
  explicit progress_bar(console& io, time_point started = std::chrono::steady_clock::now())
      : io_(io), started_(started) {}
  ~progress_bar() { clear(); }
  progress_bar(const progress_bar&) = delete;
  progress_bar& operator=(const progress_bar&) = delete;

  /// There is a bar unless `total` is 0. `amount` stands behind it, in place of "3 of 7".
  void show(std::string_view activity, std::uint64_t done, std::uint64_t total,
            std::string amount = {}, time_point now = std::chrono::steady_clock::now());
  void clear();

 protected:
  [[nodiscard]] bool is_due(time_point now) const;

 private:
  console& io_;
  time_point started_;
  time_point last_drawn_{};
  bool visible_ = false;
};

}  // namespace troupe::cli
