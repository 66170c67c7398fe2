#pragma once

#include <troupe/error.hpp>
#include <troupe/load_options.hpp>
#include <troupe/result.hpp>

#include <string>
#include <vector>

#include "runtime/cli/console.hpp"

namespace CLI {
class App;
}  // namespace CLI

namespace troupe::cli {

/// The command-line options that select the configuration.
struct settings_request {
  std::string folder;                  // --config-dir
  std::string environment;             // --environment
  std::string file;                    // --config
  std::vector<std::string> overrides;  // --set section.key=value
  std::string names;                   // --names
};

/// Adds the options that all commands with a configuration share.
void add_settings_options(CLI::App& command, settings_request& request);

struct live_source;

/// Adds the files, --interface, --filter and --names, which `discover` and `classify` share.
void add_input_options(CLI::App& command, std::vector<std::string>& files, live_source& live,
                       settings_request& request);

/// Returns $XDG_DATA_HOME/troupe/names.model, or an empty path if there is no home folder.
[[nodiscard]] std::filesystem::path default_names_file(const console& io);

/// Uses the own names in the default file, if it exists and the settings name no other.
void use_default_names(loaded_options& settings, const console& io);

/// Loads the configuration that `request` selects. The error lists every problem, one per line.
[[nodiscard]] result<loaded_options> load_settings(const settings_request& request,
                                                   const console& io);

/// Adapts the settings for a command that a user waits for: no HTTP server, no loading or saving of
/// the cache, only errors in the log, workers at normal priority, and no circuit breakers. The last
/// three stay as they are if the user's file, variables or overrides set them.
void make_embedded(loaded_options& settings);

/// Whether the user has not set the key.
[[nodiscard]] bool has_default(const loaded_options& settings, std::string_view key);

}  // namespace troupe::cli
