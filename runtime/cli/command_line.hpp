#pragma once

#include <functional>
#include <string>
#include <vector>

#include "runtime/cli/console.hpp"

namespace CLI {
class App;
}  // namespace CLI

namespace troupe::cli {

/// The command that the arguments selected. It runs after the whole command line has been parsed.
using chosen_command = std::function<exit_code(console&)>;

/// The exit codes, for the help of the commands that read captures.
inline constexpr const char* exit_codes_help =
    "Exit codes: 0 done, 1 done but for what the error stream names, 2 usage or configuration,\n"
    "3 nothing could be done with the input, 4 the deadline or a signal came before any result.";

// Each function adds one command with its options and help to `program`. Parsing the command line
// then sets `chosen` to the command that the user named.
void add_discover_command(CLI::App& program, chosen_command& chosen);
void add_checksum_command(CLI::App& program, chosen_command& chosen);
void add_locate_command(CLI::App& program, chosen_command& chosen);
void add_compare_command(CLI::App& program, chosen_command& chosen);
void add_diff_command(CLI::App& program, chosen_command& chosen);
void add_classify_command(CLI::App& program, chosen_command& chosen);
void add_messages_command(CLI::App& program, chosen_command& chosen);
void add_node_command(CLI::App& program, chosen_command& chosen);
void add_cluster_command(CLI::App& program, chosen_command& chosen);
void add_audit_command(CLI::App& program, chosen_command& chosen);
void add_store_command(CLI::App& program, chosen_command& chosen);
void add_config_command(CLI::App& program, chosen_command& chosen);
void add_sla_command(CLI::App& program, chosen_command& chosen);
void add_cache_command(CLI::App& program, chosen_command& chosen);
void add_train_command(CLI::App& program, chosen_command& chosen);
void add_open_command(CLI::App& program, chosen_command& chosen);
void add_token_command(CLI::App& program, chosen_command& chosen);
void add_completion_command(CLI::App& program, chosen_command& chosen);
void add_help_command(CLI::App& program, chosen_command& chosen);

[[nodiscard]] bool is_command(const CLI::App& program, const std::string& name);

/// Runs `troupe`: parses `arguments` (without the program's name) and runs the chosen command.
[[nodiscard]] exit_code run(const std::vector<std::string>& arguments, console& io);

}  // namespace troupe::cli
