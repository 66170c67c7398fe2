#pragma once

#include "runtime/cli/command_line.hpp"

namespace troupe {
struct log_options;
}  // namespace troupe

// The commands of protocol discovery, and what they share.

namespace troupe::cli {

/// The exit codes, for the help of the commands that read captures.
inline constexpr const char* exit_codes_help =
    "Exit codes: 0 done, 1 done but for what the error stream names, 2 usage or configuration,\n"
    "3 nothing could be done with the input, 4 the deadline or a signal came before any result.";

void add_discover_command(command_table& program);
void add_checksum_command(command_table& program);
void add_locate_command(command_table& program);
void add_compare_command(command_table& program);
void add_diff_command(command_table& program);
void add_classify_command(command_table& program);
void add_messages_command(command_table& program);
void add_cache_command(command_table& program);
void add_train_command(command_table& program);

/// `train classifier FOLDER...`
[[nodiscard]] exit_code train_classifier_command(invocation& call, console& io);
/// `train classifier --add` and `--remove`. If anything fails, the file of own names stays as it is.
[[nodiscard]] exit_code teach_names_command(invocation& call, console& io);
[[nodiscard]] exit_code train_grammar_command(invocation& call, console& io);

/// --names, which sets the key models.names.
[[nodiscard]] parameter names_option(const std::string& description);
[[nodiscard]] parameter color_option();
[[nodiscard]] parameter seed_option(const std::string& description);

struct live_source;

/// The options that say how a log is read, and their values.
[[nodiscard]] parameter_list log_parameters();
[[nodiscard]] log_options log_options_of(const invocation& call);

/// The files, --interface, --filter, --names and those of logs, which the commands that read traffic share.
[[nodiscard]] parameter_list input_parameters();
/// The same without --tls-keys, for commands that look at flows and not at the messages within them.
[[nodiscard]] parameter_list flow_parameters();
[[nodiscard]] live_source live_source_of(const invocation& call);
/// Rejects a call that names neither a file nor an interface.
void require_input(const invocation& call);

/// Returns $XDG_DATA_HOME/troupe/names.model, or an empty path if there is no home folder.
[[nodiscard]] std::filesystem::path default_names_file(const console& io);

/// Uses the own names in the default file, if it exists and the settings name no other.
void use_default_names(loaded_options& settings, const console& io);

/// Reads the active versions of these models into the settings, and prints which they are if there are any. It
/// takes the registry from the program's list of modules, and does not link it. It creates no store.
[[nodiscard]] error use_active_versions(options& settings, console& io,
                                        const std::vector<std::string>& names);

/// Adapts the settings for a command that a user waits for: no HTTP server, no loading or saving of
/// the cache, only errors in the log, workers at normal priority, and no circuit breakers. The last
/// three stay as they are if the user's file, variables or overrides set them.
void make_embedded(loaded_options& settings);

/// The settings of such a command, with own names and the active versions of these models. From here on,
/// each error of the call is one of usage.
[[nodiscard]] options embedded_settings(invocation& call, console& io, const name_list& models);

}  // namespace troupe::cli
