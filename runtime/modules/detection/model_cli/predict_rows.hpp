#pragma once

#include "runtime/cli/console.hpp"

namespace troupe::detection {

struct predict_request {
  std::string model;
  std::string rows;
  bool is_raw = false;
  bool has_contributions = false;
};

/// `troupe predict`. Throws std::runtime_error.
void predict_rows(const predict_request& request, cli::console& io);

}  // namespace troupe::detection
