#pragma once

#include <troupe/load_options.hpp>
#include <troupe/program.hpp>

#include <deque>

#include "runtime/cli/invocation.hpp"

namespace CLI {
class App;
}  // namespace CLI

namespace troupe {
class node;
struct model_version;
}  // namespace troupe

namespace troupe::cli {

/// The part of a built-in module in the command `node`. Each function may be empty.
struct node_extension {
  parameter_list options = {};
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

/// What a built-in command has in common with others. See `command` for the members.
struct command_traits {
  std::string notes = {};
  name_list formats = {"text", "json"};
  bool asks_node = false;
  bool reads_settings = false;
  bool polls_signals = true;
};

/// Those of most commands that call routes of a node.
[[nodiscard]] command_traits remote_traits();

/// `command_table::add` for the members of one family.
using command_adder = std::function<command&(
    const std::string& name, const std::string& description, const std::string& examples,
    const parameter_list&, const command_action&)>;

/// The commands of a program while they are added.
struct command_table {
  /// Adds a built-in command. The result is valid as long as the table is.
  command& add(const command_traits& traits, const std::string& name,
               const std::string& description, const std::string& examples,
               const parameter_list& parameters, const command_action& action);
  /// Adds the parent of a family unless the program has it. The function adds its members.
  command_adder family(const std::string& name, const std::string& description,
                       const std::string& examples, const std::string& notes,
                       const command_traits& traits);
  /// Null if there is none.
  [[nodiscard]] listed_command* find(std::string_view name);

  const troupe::program& definition;
  CLI::App& parser;
  std::deque<listed_command> commands = {};
  std::vector<node_extension> node_extensions = {};
  std::map<std::string, model_evaluator> model_evaluators = {};  // by the name of the model
};

void add_node_command(command_table& program);
void add_token_commands(command_table& program);
void add_config_command(command_table& program);
void add_sla_command(command_table& program);
void add_help_commands(command_table& program);

/// Parses `arguments` (without the program's name) and runs the chosen command.
[[nodiscard]] exit_code run(const program& definition, const std::vector<std::string>& arguments,
                            console& io);

}  // namespace troupe::cli
