#include "runtime/cli/command_line.hpp"

#include <troupe/tables/saved_text.hpp>
#include <troupe/version.hpp>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>

#include "runtime/cli/process_console.hpp"
#include "runtime/node/module_plan.hpp"

namespace troupe::cli {
namespace {

exit_code handle_parse_error(CLI::App& program, const CLI::ParseError& error, console& io) {
  if (error.get_exit_code() == 0) {  // --help or --version
    program.exit(error, io.out, io.err);
    return exit_code::done;
  }
  std::string command = program.get_name();
  for (const auto* subcommand : program.get_subcommands()) command += " " + subcommand->get_name();
  print_error(io, std::string(error.what()) + " (" + command + " --help shows what is allowed)");
  return exit_code::usage;
}

// The help of the shared commands is written for `troupe`.
void rename_program(CLI::App& command, const std::string& name) {
  constexpr std::string_view usual = "troupe ";
  const auto renamed = [&](std::string text) {
    for (auto offset = text.rfind(usual); offset != std::string::npos && offset > 0;
         offset = text.rfind(usual, offset - 1)) {
      if (std::string_view(" `(").find(text[offset - 1]) != std::string_view::npos)
        text.replace(offset, usual.size() - 1, name);
    }
    return text;
  };
  command.footer(renamed(command.get_footer()));
  command.description(renamed(command.get_description()));
  for (auto* below : command.get_subcommands(std::function<bool(CLI::App*)>()))
    rename_program(*below, name);
}

// Scripts read the commands from one indented block below "Subcommands:", so the tasks stand inside of it.
class task_formatter final : public CLI::Formatter {
 public:
  std::string make_subcommands(const CLI::App* app, CLI::AppFormatMode mode) const override {
    const std::string groups = CLI::Formatter::make_subcommands(app, mode);
    std::string out = "\nSubcommands:\n";
    for (std::string_view rest = groups; !rest.empty();) {
      const std::string_view line = tables::take_line(rest);
      out.append(line.starts_with(' ') ? "" : " ").append(line).append("\n");
    }
    return out;
  }
};

void group_by_task(CLI::App& program) {
  const std::map<std::string, std::string_view> tasks{
      {"Understand a protocol", "discover checksum locate compare diff classify messages"},
      {"Find threats and weaknesses", "detect features assess"},
      {"Judge findings", "findings feedback insights"},
      {"Train and apply models", "train predict models"},
      {"Change a running service", "rollout gate cache"},
      {"Watch a service", "open trace anomalies alerts sla"},
      {"Run nodes", "node cluster config token jobs store"},
      {"Answer for personal data", "privacy compliance audit"},
      {"Get help", "help completion"}};
  for (auto* command : program.get_subcommands(std::function<bool(CLI::App*)>())) {
    command->group("Other tasks");
    for (const auto& [task, names] : tasks)
      if (tables::is_among(command->get_name(), names)) command->group(task);
  }
  program.formatter(std::make_shared<task_formatter>());
}

// Throws std::runtime_error if the modules contradict each other.
void add_commands(command_table& commands, const std::vector<module_definition>& modules) {
  if (const auto plan = detail::plan_modules(declarations_of(modules)); !plan)
    throw std::runtime_error(plan.error().text);
  for (const auto& module : commands.definition.modules) {
    if (module.add_commands != nullptr) module.add_commands(commands);
  }
  add_node_command(commands);
  for (const auto add : {add_open_command, add_token_command, add_config_command, add_sla_command,
                         add_completion_command}) {
    add(commands.program, commands.chosen);
  }
  add_help_command(commands);
  rename_program(commands.program, commands.definition.name);
  for (const auto* module : declarations_of(modules)) {
    for (const auto& declared : module->commands)
      add_declared_command(commands, module->name, declared);
  }
  group_by_task(commands.program);
}

}  // namespace

bool is_command(const CLI::App& program, const std::string& name) {
  const auto has_name = [&](const CLI::App* command) { return command->get_name() == name; };
  return !program.get_subcommands(has_name).empty();
}

exit_code run(const troupe::program& definition, const std::vector<std::string>& arguments,
              console& io) {
  io.program_name = definition.name;
  io.version = !definition.version.empty() ? definition.version
                                           : std::to_string(TROUPE_VERSION_MAJOR) + "." +
                                                 std::to_string(TROUPE_VERSION_MINOR) + "." +
                                                 std::to_string(TROUPE_VERSION_PATCH);
  io.modules.clear();
  for (const auto& module : definition.modules) io.modules.push_back(module.definition);
  CLI::App program{definition.description, definition.name};
  program.set_version_flag("--version", definition.name + " " + io.version);
  program.require_subcommand(1);
  program.failure_message(CLI::FailureMessage::simple);
  program.footer("Example:\n" +
                 (definition.examples.empty() ? "  troupe node" : definition.examples) +
                 "\n\n`troupe COMMAND --help` says more.");
  command_table commands{definition, program};
  try {
    add_commands(commands, io.modules);
  } catch (const std::runtime_error& defect) {
    print_error(io, defect.what());
    return exit_code::usage;
  }
  if (!arguments.empty() && !arguments.front().starts_with('-') &&
      !is_command(program, arguments.front())) {
    print_error(io, "there is no command " + arguments.front() + " (" + definition.name +
                        " --help lists them)");
    return exit_code::usage;
  }
  try {
    auto reversed = arguments;  // CLI11 expects them reversed
    std::reverse(reversed.begin(), reversed.end());
    program.parse(std::move(reversed));
  } catch (const CLI::ParseError& error) {
    return handle_parse_error(program, error, io);
  }
  return commands.chosen(io);
}

}  // namespace troupe::cli

int troupe::run_program(const program& definition, int count, const char* const* arguments) {
  cli::termination_signals signals;
  auto io = cli::process_console(std::cout, std::cerr, signals);
  return static_cast<int>(cli::run(definition, {arguments + 1, arguments + count}, io));
}
