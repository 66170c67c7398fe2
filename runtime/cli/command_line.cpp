#include "runtime/cli/command_line.hpp"

#include <troupe/tables/saved_text.hpp>
#include <troupe/version.hpp>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>

#include "runtime/cli/inspection_commands.hpp"
#include "runtime/cli/process_console.hpp"
#include "runtime/node/module_plan.hpp"
#include "runtime/shared/reserved_names.hpp"

namespace troupe::cli {
namespace {

exit_code handle_parse_error(CLI::App& program, const CLI::ParseError& error, console& io) {
  if (error.get_exit_code() == 0) {  // --help or --version
    program.exit(error, io.out, io.err);
    return exit_code::done;
  }
  std::string command = program.get_name();
  for (const auto* subcommand : program.get_subcommands()) command += " " + subcommand->get_name();
  const std::string text = error.what();
  if (command.ends_with(" serve") && (text + ' ').contains(" --inherit ")) {
    print_error(io,
                "--inherit was removed, so delete it. What a version lacks always comes from the "
                "active one");
    return exit_code::usage;
  }
  print_error(io, text + " (" + command + " --help shows what is allowed)");
  return exit_code::usage;
}

// The help of the shared commands is written for `troupe`.
std::string with_program_name(std::string text, const std::string& name) {
  constexpr std::string_view usual = "troupe ";
  for (auto offset = text.rfind(usual); offset != std::string::npos && offset > 0;
       offset = text.rfind(usual, offset - 1)) {
    if (std::string_view(" `(").find(text[offset - 1]) != std::string_view::npos)
      text.replace(offset, usual.size() - 1, name);
  }
  return text;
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

std::string task_of(const command& declared) {
  if (!declared.task.empty()) return declared.task;
  const std::map<std::string, std::string_view> tasks{
      {"Understand a protocol", "discover checksum locate compare diff classify messages"},
      {"Find threats and weaknesses", "detect hunt features assess"},
      {"Judge findings", "findings feedback insights"},
      {"Train and apply models", "train predict serve deploy models"},
      {"Change a running service", "rollout gate cache dead-letters"},
      {"Watch a service", "open workers actors log trace anomalies alerts sla"},
      {"Run nodes", "node cluster config token jobs store"},
      {"Answer for personal data", "privacy compliance audit"},
      {"Get help", "help completion"}};
  for (const auto& [task, names] : tasks)
    if (tables::is_among(declared.name, names)) return task;
  return "Other tasks";
}

parameter_list format_options(const name_list& formats) {
  if (formats.empty()) return {};
  parameter format = option("--format", "", "What to write").among(formats).or_else(formats[0]);
  const parameter target = option("-o,--output", "FILE", "Write there");
  const bool has_document = std::ranges::count(formats, "json") > 0;
  if (!has_document && std::ranges::count(formats, "jsonl") == 0) return {format, target};
  if (!has_document) format.choices.emplace_back("json");
  return {format,
          flag("--json", has_document ? "The same as --format json" : "The same as --format jsonl"),
          target};
}

// The options that every command of its kind has, but for those that it declares itself.
parameter_list common_options(const listed_command& entry) {
  const command& declared = entry.declared;
  if (!declared.run) return {};
  parameter node = option("--node", "URL", "The HTTP address that the node has printed");
  if (entry.owner.empty()) node.or_else(usual_node_url);
  const parameter_list of_node{node, option("--token-file", "FILE", "File with its bearer token")};
  parameter_list all =
      joined({declared.asks_node ? of_node : parameter_list(), format_options(declared.formats),
              declared.reads_settings ? settings_options() : parameter_list()});
  const auto is_declared = [&](const std::string& name) {
    return std::ranges::any_of(declared.parameters,
                               [&](const auto& own) { return is_named(own, name); });
  };
  for (command_parameter& each : all) {
    if (each.name == "-o,--output" && (is_declared("-o") || is_declared("--output")))
      each.name = "--output";
    if (each.name == "--json" && !is_declared("--format")) each.excludes = {"--format"};
  }
  std::erase_if(all, [&](const command_parameter& each) { return is_declared(each.name); });
  return all;
}

bool is_number(std::string_view text) {
  if (text.starts_with('+')) text.remove_prefix(1);
  if (text.starts_with("0x") || text.starts_with("0X"))
    return parse_number<std::uint64_t>(text.substr(2), 16).has_value();
  return parse_number<double>(text).has_value();
}

// Tools such as `wc` pad their numbers. Any other text keeps its spaces, and so does one that `check` takes as it is.
CLI::Validator validator_of(const decltype(command_parameter::check)& check) {
  const auto check_padded = [check](std::string& text) {
    std::string bare(trimmed(text));
    const bool is_padded_number = bare != text && is_number(bare);
    std::string problem = check(text);
    if (problem.empty() || !is_padded_number) return problem;
    text = std::move(bare);
    return check(text);
  };
  return {check_padded, ""};
}

void add_parameter(CLI::App& target, const command_parameter& declared, name_list& texts) {
  using enum command_parameter::kind;
  const auto keep = [&texts](const std::string& text) { texts = {text}; };
  CLI::Option* added = nullptr;
  if (declared.form == flag) {
    added = target.add_flag_callback(declared.name, [keep] { keep("true"); }, declared.description);
  } else if (declared.form == repeated) {
    added = target.add_option(declared.name, texts, declared.description)
                ->allow_extra_args(!declared.name.starts_with('-'));
  } else {
    added = target.add_option_function<std::string>(declared.name, keep, declared.description);
  }
  added->required(declared.form == required || declared.min_count > 0);
  if (declared.min_count > 1 || declared.max_count > 0)
    added->expected(std::max(1, static_cast<int>(declared.min_count)),
                    declared.max_count > 0 ? static_cast<int>(declared.max_count) : -1);
  if (!declared.type.empty()) added->type_name(declared.type);
  if (!declared.default_value.empty()) added->default_str(declared.default_value);
  if (!declared.choices.empty()) added->check(CLI::IsMember(declared.choices));
  if (declared.check) added->transform(validator_of(declared.check));
  if (!declared.heading.empty()) added->group(declared.heading);
}

void add_parameters(CLI::App& target, listed_command& entry) {
  entry.common = common_options(entry);
  parameter_list all = entry.declared.parameters;
  all.insert(all.end(), entry.common.begin(), entry.common.end());
  for (const command_parameter& each : all) add_parameter(target, each, entry.arguments[each.name]);
  for (const command_parameter& each : all) {
    CLI::Option& added = *target.get_option(each.name.substr(0, each.name.find(',')));
    for (const std::string& other : each.needs) added.needs(other);
    for (const std::string& other : each.excludes) added.excludes(other);
  }
}

void add_to_parser(command_table& program, listed_command& entry, const listed_command*& chosen) {
  const command& declared = entry.declared;
  const auto renamed = [&](const std::string& text) {
    return entry.owner.empty() ? with_program_name(text, program.definition.name) : text;
  };
  const std::size_t space = declared.name.find(' ');
  const bool is_member = space != std::string::npos;
  CLI::App& parent =
      is_member ? *program.parser.get_subcommand(declared.name.substr(0, space)) : program.parser;
  CLI::App& target =
      *parent.add_subcommand(declared.name.substr(space + 1), renamed(declared.description));
  const std::string examples = declared.examples.empty() ? "" : "Examples:\n" + declared.examples;
  target.footer(renamed(concat(
      {examples, examples.empty() || declared.notes.empty() ? "" : "\n\n", declared.notes})));
  target.group(is_member ? "Subcommands" : task_of(declared));
  add_parameters(target, entry);
  if (!declared.run) target.require_subcommand(1);
  if (declared.run) target.callback([&entry, &chosen] { chosen = &entry; });
}

std::runtime_error defect_of(const std::string& owner, const command& declared,
                             const char* reason) {
  return std::runtime_error(concat({owner, ", command '", declared.name, "': ", reason}));
}

// No module extends a command or a family of another. A built-in one that is not reserved yields as a whole.
void add_declared(command_table& program, const std::string& owner, const command& declared) {
  const std::string family = declared.name.substr(0, declared.name.find(' '));
  if (family.empty() || declared.name.ends_with(' ') || !declared.run)
    throw defect_of(owner, declared, "it needs a name and `run`");
  if (!reserved::commands.contains(family)) {
    std::erase_if(program.commands, [&](const listed_command& entry) {
      return entry.owner.empty() && (entry.declared.name + ' ').starts_with(family + ' ');
    });
  }
  const listed_command* parent = program.find(family);
  if (program.find(declared.name) != nullptr ||
      (parent != nullptr && (parent->owner != owner || parent->declared.run)))
    throw defect_of(owner, declared, "the program has a command of this name already; rename it");
  if (parent == nullptr && family != declared.name) {
    std::string title = concat({"Commands of the ", owner});
    std::erase(title, '\'');
    program.commands.push_back(
        {{.name = family, .description = title, .run = {}, .notes = {}, .task = declared.task},
         owner});
  }
  program.commands.push_back({declared, owner});
}

// Throws std::runtime_error if the modules contradict each other.
void add_commands(command_table& program, const std::vector<module_definition>& modules) {
  if (const auto plan = detail::plan_modules(declarations_of(modules)); !plan)
    throw std::runtime_error(plan.error().text);
  for (const auto& module : program.definition.modules) {
    if (module.add_commands != nullptr) module.add_commands(program);
  }
  for (const auto add : {add_node_command, add_token_commands, add_config_command, add_sla_command,
                         add_inspection_commands, add_help_commands})
    add(program);
  for (const command& declared : program.definition.commands)
    add_declared(program, "program", declared);
  for (const auto* module : declarations_of(modules)) {
    for (const auto& declared : module->commands)
      add_declared(program, concat({"module '", module->name, "'"}), declared);
  }
  std::ranges::stable_partition(program.commands, [](const listed_command& entry) {
    return !entry.declared.task.empty() && entry.declared.name.find(' ') == std::string::npos;
  });
}

void prepare_parser(command_table& program, const listed_command*& chosen) {
  for (listed_command& entry : program.commands) try {
      add_to_parser(program, entry, chosen);
    } catch (const CLI::Error& defect) {
      throw defect_of(entry.owner, entry.declared, defect.what());
    }
  program.parser.require_subcommand(1);
  program.parser.footer(with_program_name(program.parser.get_footer(), program.definition.name));
  program.parser.formatter(std::make_shared<task_formatter>());
}

}  // namespace

command_traits remote_traits() {
  return {.notes =
              "Exit codes: 0 done, 1 a check has failed, 2 usage, 3 no node there or it has "
              "rejected\nthe command, 4 interrupted.",
          .asks_node = true};
}

command& command_table::add(const command_traits& traits, const std::string& name,
                            const std::string& description, const std::string& examples,
                            const parameter_list& parameters, const command_action& action) {
  const auto execute = [action](command_call& call) {
    dynamic_cast<invocation&>(call).execute(action);
    return error{};
  };
  commands.push_back({{.name = name,
                       .description = description,
                       .examples = examples,
                       .parameters = parameters,
                       .asks_node = traits.asks_node,
                       .run = execute,
                       .notes = traits.notes,
                       .formats = traits.formats,
                       .reads_settings = traits.reads_settings,
                       .polls_signals = traits.polls_signals}});
  return commands.back().declared;
}

command_adder command_table::family(const std::string& name, const std::string& description,
                                    const std::string& examples, const std::string& notes,
                                    const command_traits& traits) {
  if (find(name) == nullptr)
    commands.push_back({{.name = name,
                         .description = description,
                         .examples = examples,
                         .run = {},
                         .notes = notes}});
  return [this, traits, name](const std::string& member, const auto&... rest) -> command& {
    return add(traits, concat({name, " ", member}), rest...);
  };
}

listed_command* command_table::find(std::string_view name) {
  for (listed_command& entry : commands)
    if (entry.declared.name == name) return &entry;
  return nullptr;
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
  program.failure_message(CLI::FailureMessage::simple);
  program.footer("Example:\n" +
                 (definition.examples.empty() ? "  troupe node" : definition.examples) +
                 "\n\n`troupe COMMAND --help` says more.");
  command_table commands{definition, program};
  const listed_command* chosen = nullptr;
  try {
    add_commands(commands, io.modules);
    prepare_parser(commands, chosen);
  } catch (const std::runtime_error& defect) {
    print_error(io, defect.what());
    return exit_code::usage;
  }
  if (!arguments.empty() && !arguments.front().starts_with('-') &&
      commands.find(arguments.front()) == nullptr) {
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
  return invocation(*chosen, io).run();
}

}  // namespace troupe::cli

int troupe::run_program(const program& definition, int count, const char* const* arguments) {
  cli::termination_signals signals;
  auto io = cli::process_console(std::cout, std::cerr, signals);
  return static_cast<int>(cli::run(definition, {arguments + 1, arguments + count}, io));
}
