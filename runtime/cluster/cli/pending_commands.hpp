#pragma once

#include "runtime/cli/command_line.hpp"

namespace troupe::cli {

/// Adds `pending`, `retry`, `drop`, `replay` and `unsubscribe` to the family `cluster`.
void add_pending_commands(const command_adder& add);

}  // namespace troupe::cli
