#pragma once

#include "runtime/cli/console.hpp"

namespace troupe::detection {

struct detector_request {
  std::string labels;
  std::string output;
  std::string folds;  // may be empty
  int trees = 60;
  std::uint32_t seed = 0;
};

/// `troupe train detector`. Throws std::runtime_error.
void train_detector(const detector_request& request, cli::console& io);

}  // namespace troupe::detection
