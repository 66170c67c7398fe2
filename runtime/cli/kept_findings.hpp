#pragma once

#include <troupe/learning.hpp>

#include "runtime/cli/parameters.hpp"
#include "runtime/cli/settings.hpp"

// Lets a command keep its findings. It takes the module "learning" from the program's list, and does not link it.

namespace troupe::cli {

/// --project sets `learning.enabled` and `learning.project`.
[[nodiscard]] parameter project_option();

/// Calls `work` with a function that keeps a finding, which is empty without `learning.enabled`. If findings
/// cannot be kept, the work is still done, and ends with 1 in place of 0.
[[nodiscard]] exit_code with_findings(
    const options& settings, console& io,
    const std::function<exit_code(const std::function<void(finding)>&)>& work);

}  // namespace troupe::cli
