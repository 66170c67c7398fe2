#pragma once

#include "runtime/cli/command_line.hpp"
#include "runtime/cli/style.hpp"
#include "runtime/modules/discovery/additions.hpp"

namespace troupe::cli {

/// Adds the steps that the user has asked for, before any input is read. An error is one of usage.
using discover_extension =
    std::function<error(const options&, const style&, console&, detail::addition_steps&)>;

/// Returns the command `discover`, so that the caller can add its flags. Returns null unless discovery's
/// commands were added before.
CLI::App* extend_discover(CLI::App& program, discover_extension extension);

}  // namespace troupe::cli
