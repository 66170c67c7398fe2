#pragma once

#include <troupe/settings.hpp>

#include <map>
#include <span>
#include <string>

namespace CLI {
class App;
}  // namespace CLI

// Other forms of what --help says. They are made from the same description of the commands.

namespace troupe::cli {

struct command_table;

/// All commands with their parameters, in Markdown.
[[nodiscard]] std::string command_reference(const command_table& program);

/// A manual page for the program and for each command, by file name: "troupe-cache-save.1".
[[nodiscard]] std::map<std::string, std::string> manual_pages(const CLI::App& program,
                                                              const std::string& version);

/// A script that completes commands, options, their choices and the keys for --set in bash.
[[nodiscard]] std::string bash_completion(const CLI::App& program,
                                          std::span<const config_key> keys);

}  // namespace troupe::cli
