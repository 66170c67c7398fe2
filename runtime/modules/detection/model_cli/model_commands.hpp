#pragma once

namespace troupe::cli {
struct command_table;
}  // namespace troupe::cli

namespace troupe::detection {

/// Adds `predict` and `train detector`. Call it after discovery has added its commands.
void add_model_commands(cli::command_table& commands);

}  // namespace troupe::detection
