#pragma once

#include "runtime/apps/discovery/cli/report/group_report.hpp"

namespace troupe::cli {

/// Returns a small group of an invented protocol with a complete result, as a report shows it.
[[nodiscard]] group_view example_group();

}  // namespace troupe::cli
