#pragma once

#include "runtime/cli/progress_bar.hpp"

namespace troupe::cli {

/// The progress of reading and of discovery.
class progress_line : public progress_bar {
 public:
  using progress_bar::progress_bar;

  void show_reading(const std::string& input, std::uint64_t done, std::uint64_t total,
                    time_point now);
  void show_discovery(const std::string& input, std::size_t groups_done, std::size_t groups,
                      const std::string& group, duration elapsed, duration budget, time_point now);
};

}  // namespace troupe::cli
