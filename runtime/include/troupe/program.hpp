#pragma once

// The command line of `troupe` for a program with modules of its own. Link the target troupe::program.
//
//   int main(int argc, char** argv) {
//     return troupe::run_program({.name = "shop",
//                                 .description = "Sells tea.",
//                                 .modules = {stock_module(),
//                                             {troupe::store_module(), troupe::store_commands}}},
//                                argc, argv);
//   }

#include <troupe/command.hpp>
#include <troupe/module_definition.hpp>

#include <concepts>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

/// A module of a program. The commands of a built-in module are a library of their own, such as
/// troupe::store_commands, so that a program that only embeds the module does not link them.
struct program_module {
  template <std::convertible_to<module_definition> Module>
  // NOLINTNEXTLINE(google-explicit-constructor): a list names the module alone
  program_module(const Module& module, void (*commands)(cli::command_table&) = nullptr)
      : definition(module), add_commands(commands) {}

  module_definition definition;
  void (*add_commands)(cli::command_table&);
};

struct program {
  std::string name;  // of the executable, in a-z, 0-9, - and _
  std::string description;
  std::vector<program_module> modules;
  std::string version = {};   // empty: that of Troupe
  std::string examples = {};  // lines for --help
  // Pages that `help NAME` prints, by their file names NAME.md. They are not copied.
  std::map<std::string_view, std::string_view> topics = {};
  std::vector<command> commands = {};  // that belong to no module
};

/// Runs one command and returns its exit code: `node` serves the modules until a signal comes; `config`,
/// `open`, `token`, `sla`, `help` and `completion` are those of `troupe`; the others are the modules'.
/// Modules that contradict each other end it with code 2. Call it before any thread is started, since it
/// blocks the signals that stop a node.
[[nodiscard]] int run_program(const program& definition, int count, const char* const* arguments);

}  // namespace troupe
