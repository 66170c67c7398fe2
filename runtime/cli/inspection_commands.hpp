#pragma once

namespace troupe::cli {

struct command_table;

/// The commands `workers`, `actors` and `log`. Each sends one request to a node.
void add_inspection_commands(command_table& program);

}  // namespace troupe::cli
