#pragma once

#include <troupe/error.hpp>
#include <troupe/load_options.hpp>
#include <troupe/result.hpp>

#include <string>
#include <vector>

#include "runtime/cli/console.hpp"

namespace troupe::cli {

/// The command-line options that select the configuration.
struct settings_request {
  std::string folder;                  // --config-dir
  std::string environment;             // --environment
  std::string file;                    // --config
  std::vector<std::string> overrides;  // --set section.key=value
  std::vector<std::string> shortcuts;  // the same from options such as --names, which count more
};

/// Loads the configuration that `request` selects. The error lists every problem, one per line.
[[nodiscard]] result<loaded_options> load_settings(const settings_request& request,
                                                   const console& io);

/// Whether the user has not set the key.
[[nodiscard]] bool has_default(const loaded_options& settings, std::string_view key);

}  // namespace troupe::cli
