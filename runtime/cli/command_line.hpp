#pragma once

#include <troupe/load_options.hpp>
#include <troupe/program.hpp>

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "runtime/cli/console.hpp"

namespace CLI {
class App;
}  // namespace CLI

namespace troupe {
class node;
struct model_version;
}  // namespace troupe

namespace troupe::cli {

/// The command that the arguments selected. It runs after the whole command line has been parsed.
using chosen_command = std::function<exit_code(console&)>;

/// An option of the command `node` that sets one key.
struct key_option {
  std::string name;  // "--join"
  std::string key;
  std::string type;  // "HOST:PORT"
  std::string description;
};

/// The part of a built-in module in the command `node`. Each function may be empty.
struct node_extension {
  std::vector<key_option> options = {};
  std::string examples = {};
  // Changes the defaults of keys that the user has not set.
  std::function<void(loaded_options&, const console&)> adjust = {};
  std::function<std::string(const node&)> name = {};  // in place of node.name
  std::function<std::string(const node&, const troupe::options&, const console&)> greeting = {};
  // Why the node should stop now, if it should. An error makes that a failure.
  std::function<std::optional<result<std::string>>(const node&)> reason_to_stop = {};
};

/// What `models evaluate` asks of the module that runs a model.
struct model_evaluation {
  const model_version& candidate;
  const model_version& active;
  std::string folder;
  std::string picture;  // the name of a file; may be empty
  bool as_json = false;
};
using model_evaluator = std::function<result<exit_code>(const model_evaluation&, console&)>;

/// The commands of a program while they are added. Parsing the command line sets `chosen` to the command
/// that the user named.
struct command_table {
  const troupe::program& definition;
  CLI::App& program;
  chosen_command chosen = {};
  std::vector<node_extension> node_extensions = {};
  std::map<std::string, model_evaluator> model_evaluators = {};  // by the name of the model
};

// Each function adds one command with its options and help.
void add_node_command(command_table& commands);
void add_config_command(CLI::App& program, chosen_command& chosen);
void add_sla_command(CLI::App& program, chosen_command& chosen);
void add_open_command(CLI::App& program, chosen_command& chosen);
void add_token_command(CLI::App& program, chosen_command& chosen);
void add_completion_command(CLI::App& program, chosen_command& chosen);
void add_help_command(command_table& commands);
/// Throws std::runtime_error if the command is invalid, or the program has one of its name.
void add_declared_command(command_table& commands, const std::string& module,
                          const command& declared);

[[nodiscard]] bool is_command(const CLI::App& program, const std::string& name);

/// Parses `arguments` (without the program's name) and runs the chosen command.
[[nodiscard]] exit_code run(const program& definition, const std::vector<std::string>& arguments,
                            console& io);

}  // namespace troupe::cli
