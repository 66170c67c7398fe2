#pragma once

#include "runtime/cli/console.hpp"

namespace troupe::detection {

struct predict_request {
  std::string model;
  std::string rows;
  bool is_raw = false;
  bool has_contributions = false;
  bool has_headings = false;
  std::string categories;  // "codes", "values", or empty if it was not said
  std::string trees;       // "all", "best", or empty
};

/// `troupe predict`. Throws std::runtime_error.
void predict_rows(const predict_request& request, cli::console& io);

}  // namespace troupe::detection
