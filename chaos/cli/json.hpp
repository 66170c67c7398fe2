#pragma once

#include <string>

#include "chaos/engine/runner/run.hpp"

namespace troupe::chaos {

/// The JSON object that `troupe-chaos simulate --json` prints. `control` is the run of the same
/// seed without faults and may be null.
[[nodiscard]] std::string to_json(const scenario& scenario, const run_options& options,
                                  const run_result& result, const run_result* control);

}  // namespace troupe::chaos
