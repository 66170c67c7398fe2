#pragma once

#include "runtime/cli/command_line.hpp"
#include "runtime/cli/settings.hpp"

namespace CLI {
class Option;
}  // namespace CLI

namespace troupe {
struct log_options;
}  // namespace troupe

// The commands of protocol discovery, and what they share.

namespace troupe::cli {

/// The exit codes, for the help of the commands that read captures.
inline constexpr const char* exit_codes_help =
    "Exit codes: 0 done, 1 done but for what the error stream names, 2 usage or configuration,\n"
    "3 nothing could be done with the input, 4 the deadline or a signal came before any result.";

void add_discover_command(CLI::App& program, chosen_command& chosen);
void add_checksum_command(CLI::App& program, chosen_command& chosen);
void add_locate_command(CLI::App& program, chosen_command& chosen);
void add_compare_command(CLI::App& program, chosen_command& chosen);
void add_diff_command(CLI::App& program, chosen_command& chosen);
void add_classify_command(CLI::App& program, chosen_command& chosen);
void add_messages_command(CLI::App& program, chosen_command& chosen);
void add_cache_command(CLI::App& program, chosen_command& chosen);
void add_train_command(CLI::App& program, chosen_command& chosen);

/// Adds --names, which sets the key models.names.
CLI::Option& add_names_option(CLI::App& command, settings_request& request,
                              const char* description);

struct live_source;

/// Adds the options that say how a log is read. It leaves out those that the command has for another file.
void add_log_options(CLI::App& command, log_options& options);

/// Adds the files, --interface, --filter, --names and those of logs, which `discover` and `classify` share.
void add_input_options(CLI::App& command, std::vector<std::string>& files, live_source& live,
                       log_options& log, settings_request& request);

/// Returns $XDG_DATA_HOME/troupe/names.model, or an empty path if there is no home folder.
[[nodiscard]] std::filesystem::path default_names_file(const console& io);

/// Uses the own names in the default file, if it exists and the settings name no other.
void use_default_names(loaded_options& settings, const console& io);

/// With `models.use_registry`, reads the active versions of these models into the settings, and prints which
/// they are. It takes the registry from the program's list of modules, and does not link it.
[[nodiscard]] error use_active_versions(options& settings, console& io,
                                        const std::vector<std::string>& names);

/// Adapts the settings for a command that a user waits for: no HTTP server, no loading or saving of
/// the cache, only errors in the log, workers at normal priority, and no circuit breakers. The last
/// three stay as they are if the user's file, variables or overrides set them.
void make_embedded(loaded_options& settings);

}  // namespace troupe::cli
