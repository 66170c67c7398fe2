#pragma once

#include "runtime/modules/discovery/cli/commands.hpp"

namespace troupe::cli {

/// The arguments of `troupe train classifier --add` and `--remove`.
struct teach_request {
  std::vector<std::string> additions;  // each is NAME=FILE or NAME=FOLDER
  std::vector<std::string> removals;
  std::vector<std::string> groups;  // empty: the largest group of each capture that has no name yet
  settings_request settings;
};

/// Changes the file of own names. If anything fails, the file stays as it is.
[[nodiscard]] exit_code teach_names_command(const teach_request& request, console& io);

}  // namespace troupe::cli
