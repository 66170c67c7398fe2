#pragma once

#include "runtime/cli/command_line.hpp"

namespace troupe::cli {

/// Adds `quarantine` to the family `cluster`.
void add_quarantine_command(const command_adder& add);

}  // namespace troupe::cli
