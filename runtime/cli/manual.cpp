#include "runtime/cli/manual.hpp"

#include <troupe/support/text.hpp>

#include <CLI/CLI.hpp>

#include <algorithm>
#include <sstream>

#include "runtime/cli/command_line.hpp"

namespace troupe::cli {
namespace {

using command_list = std::vector<const CLI::App*>;

command_list commands_below(const CLI::App& parent) { return parent.get_subcommands(nullptr); }

command_list all_commands(const CLI::App& program) {
  command_list all{&program};
  for (std::size_t index = 0; index < all.size(); ++index) {
    std::ranges::copy(commands_below(*all[index]), std::back_inserter(all));
  }
  return all;
}

std::string full_name(const CLI::App& command, const char* separator) {
  const auto* parent = command.get_parent();
  return (parent == nullptr ? "" : full_name(*parent, separator) + separator) + command.get_name();
}

// Escapes text for roff. "\&" keeps a dot at the beginning of a line from being a request.
std::string roff(std::string_view text) {
  const std::map<char, const char*> escapes{{'\\', "\\e"},  {'-', "\\-"},   {'\'', "\\(aq"},
                                            {'`', "\\(ga"}, {'~', "\\(ti"}, {'\n', "\n\\&"}};
  std::string out = "\\&";
  for (const char letter : text)
    out += escapes.contains(letter) ? escapes.at(letter) : std::string(1, letter);
  return out;
}

std::string manual_page(const CLI::App& command, const std::string& source) {
  const auto name = full_name(command, "-");
  const auto usage = CLI::Formatter().make_usage(&command, full_name(command, " "));
  std::ostringstream page;
  page << ".TH " << name << " 1 \"\" \"" << source << "\"\n"
       << ".SH NAME\n"
       << name << " \\- " << roff(command.get_description()) << '\n'
       << ".SH SYNOPSIS\n"
       << roff(trimmed(usage.substr(usage.find(' ')))) << '\n'
       << ".SH OPTIONS\n";
  for (const auto* option : command.get_options()) {
    page << ".TP\n\\fB" << roff(option->get_name(option->get_positional(), true)) << "\\fR"
         << roff(CLI::Formatter().make_option_opts(option)) << '\n'
         << roff(option->get_description()) << '\n';
  }
  if (!commands_below(command).empty()) page << ".SH COMMANDS\n";
  for (const auto* below : commands_below(command)) {
    page << ".TP\n.BR " << roff(full_name(*below, "-")) << " (1)\n"
         << roff(below->get_description()) << '\n';
  }
  page << ".SH NOTES\n.nf\n" << roff(command.get_footer()) << "\n.fi\n";
  return std::move(page).str();
}

// The allowed values with spaces between them. CLI11 has them in the name of the type: "TEXT:{a,b}".
std::string choices_of(const CLI::Option& option, std::span<const config_key> keys) {
  if (option.check_lname("set")) {
    return join(keys, " ", [](const config_key& key) { return std::string(key.name) + "="; });
  }
  const auto type = option.get_type_name();
  const auto brace = type.find('{');
  if (brace == std::string::npos) return {};
  auto choices = type.substr(brace + 1, type.find('}') - brace - 1);
  std::ranges::replace(choices, ',', ' ');
  return choices;
}

// The branches of a `case` over "<command>:<previous word>".
void write_cases(const CLI::App& command, std::span<const config_key> keys, std::ostream& script) {
  const auto name = full_name(command, " ");
  std::string options;
  auto words =
      join(commands_below(command), " ", [](const auto* below) { return below->get_name(); });
  for (const auto* option : command.get_options()) {
    if (option->get_positional()) words += " " + choices_of(*option, keys);
    for (const auto& long_name : option->get_lnames()) {
      options += " --" + long_name;
      if (option->get_expected_min() == 0) continue;
      script << "    '" << name << ":--" << long_name << "') choices='" << choices_of(*option, keys)
             << "' ;;\n";
    }
  }
  script << "    '" << name << ":'*) choices='" << trimmed(words) << "' flags='" << trimmed(options)
         << "' ;;\n";
}

std::string reference_line(const command_parameter& declared) {
  using enum command_parameter::kind;
  const std::string type = declared.choices.empty() ? declared.type : join(declared.choices, "|");
  const bool is_required = declared.form == required || declared.min_count > 0;
  return concat({"- `", declared.name, type.empty() ? "" : " ", type,
                 declared.form == repeated ? " ..." : "", "`", is_required ? " (required)" : "",
                 declared.default_value.empty() ? "" : " = `", declared.default_value,
                 declared.default_value.empty() ? "" : "`", ": ", declared.description, "\n"});
}

std::string reference_section(const listed_command& entry) {
  const std::string common = join(entry.common, ", ", [](const command_parameter& each) {
    return concat({"`", each.name, each.choices.empty() ? "" : " ", join(each.choices, "|"), "`"});
  });
  return concat({"\n### ", entry.declared.name, "\n\n", entry.declared.description, ".\n\n",
                 join(entry.declared.parameters, "", reference_line),
                 common.empty() ? "" : concat({"- ", common, "\n"})});
}

}  // namespace

std::string command_reference(const command_table& program) {
  std::string page;
  for (const auto* parent : commands_below(program.parser)) {
    for (const listed_command& entry : program.commands) {
      const std::string& name = entry.declared.name;
      if (entry.declared.run && name.substr(0, name.find(' ')) == parent->get_name())
        page += reference_section(entry);
    }
  }
  return page;
}

std::map<std::string, std::string> manual_pages(const CLI::App& program,
                                                const std::string& version) {
  std::map<std::string, std::string> pages;
  for (const auto* command : all_commands(program))
    pages[full_name(*command, "-") + ".1"] =
        manual_page(*command, program.get_name() + " " + version);
  return pages;
}

std::string bash_completion(const CLI::App& program, std::span<const config_key> keys) {
  const auto commands = all_commands(program);
  const auto quoted_name = [](const auto* command) { return "'" + full_name(*command, " ") + "'"; };
  std::ostringstream script;
  const auto& name = program.get_name();
  script << '_' << name << R"sh(() {
  local current=${COMP_WORDS[COMP_CWORD]} command=)sh"
         << name << R"sh( word choices='' flags=''
  for word in "${COMP_WORDS[@]:1:$((COMP_CWORD - 1))}"; do
    case "$command $word" in )sh"
         << join(commands, "|", quoted_name) << R"sh() command+=" $word" ;; esac
  done
  case "$command:${COMP_WORDS[COMP_CWORD - 1]}" in
)sh";
  for (const auto* command : commands) write_cases(*command, keys, script);
  script << R"sh(  esac
  [[ $current == -* ]] && choices=$flags
  COMPREPLY=($(compgen -W "$choices" -- "$current"))
  [[ $choices == *= ]] && compopt -o nospace 2>/dev/null
  return 0
}
complete -o default -F _)sh"
         << name << ' ' << name << '\n';
  return std::move(script).str();
}

}  // namespace troupe::cli
