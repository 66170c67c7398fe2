#pragma once

#include "runtime/apps/discovery/additions.hpp"
#include "runtime/cli/command_line.hpp"
#include "runtime/cli/style.hpp"

namespace troupe::cli {

/// Adds the steps that the user has asked for, before any input is read. It throws errors of usage.
using discover_extension =
    std::function<void(const invocation&, const options&, console&, detail::addition_steps&)>;

/// Gives the command `discover` these flags and steps, if discovery's commands were added before.
void extend_discover(command_table& program, const parameter_list& flags,
                     discover_extension extension);

}  // namespace troupe::cli
