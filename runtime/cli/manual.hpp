#pragma once

#include <map>
#include <string>

namespace CLI {
class App;
}  // namespace CLI

// Other forms of what --help says. They are made from the same description of the commands.

namespace troupe::cli {

/// A manual page for the program and for each command, by file name: "troupe-cache-save.1".
[[nodiscard]] std::map<std::string, std::string> manual_pages(const CLI::App& program);

/// A script that completes commands, options and their choices in bash.
[[nodiscard]] std::string bash_completion(const CLI::App& program);

}  // namespace troupe::cli
