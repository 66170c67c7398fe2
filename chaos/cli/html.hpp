#pragma once

#include <string>

#include "chaos/engine/runner/run.hpp"

namespace troupe::chaos {

/// A self-contained HTML page with the verdict and with load, good answers, latency, faults and
/// restarts over time. `control` is the run of the same seed without faults and may be null.
[[nodiscard]] std::string to_html(const scenario& scenario, const run_options& options,
                                  const run_result& result, const run_result* control);

}  // namespace troupe::chaos
