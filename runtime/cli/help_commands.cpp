// `troupe help` and `troupe completion`.

#include <troupe/support/text.hpp>

#include <CLI/CLI.hpp>

#include <fstream>
#include <ostream>

#include "runtime/cli/command_line.hpp"
#include "runtime/cli/manual.hpp"
#include "runtime/config/keys.hpp"

namespace troupe::cli {

namespace {

// A topic without the extension is another name of a page, which is accepted but not listed.
std::string topic_names(const troupe::program& definition) {
  std::vector<std::string_view> names;
  for (const auto& [file, page] : definition.topics)
    if (file.ends_with(".md")) names.push_back(file.substr(0, file.find('.')));
  return join(names, ", ");
}

exit_code write_manual(const CLI::App& program, const std::filesystem::path& folder, console& io) {
  std::error_code failure;  // then the first page cannot be written either
  std::filesystem::create_directories(folder, failure);
  for (const auto& [name, page] : manual_pages(program, io.version)) {
    if (std::ofstream(folder / name) << page << std::flush) continue;
    print_error(io, "cannot write " + (folder / name).string());
    return exit_code::usage;
  }
  return exit_code::done;
}

exit_code show_help(command_table& commands, invocation& call, console& io) {
  if (!call.value("--man-pages").empty())
    return write_manual(commands.parser, call.value("--man-pages"), io);
  if (call.has("--reference")) {
    io.out << command_reference(commands);
    return exit_code::done;
  }
  auto words = call.values("topic");
  const auto& topics = commands.definition.topics;
  for (const std::string_view extension : {".md", ""}) {
    const auto topic = topics.find(concat({join(words, " "), extension}));
    if (topic == topics.end()) continue;
    io.out << topic->second;
    return exit_code::done;
  }
  if (!words.empty() && commands.find(words.front()) == nullptr) {
    print_error(io,
                words.front() + (topics.empty() ? " is no command"
                                                : " is neither a command nor one of the topics " +
                                                      topic_names(commands.definition)));
    return exit_code::usage;
  }
  words.emplace_back("--help");
  return run(commands.definition, words, io);
}

exit_code print_completion(const command_table& commands, invocation& call, console& io) {
  if (call.value("shell") == "zsh")
    io.out << "autoload -U compinit bashcompinit && compinit && bashcompinit\n";
  io.out << bash_completion(commands.parser, *config_keys(declarations_of(io.modules)));
  return exit_code::done;
}

}  // namespace

void add_help_commands(command_table& program) {
  const command_traits traits{.formats = {"text"}};
  program.add(traits, "completion", "Print the script that completes commands in a shell",
              "  source <(troupe completion bash)      for ~/.bashrc",
              {argument("shell", "", "The shell").among({"bash", "zsh"})},
              std::bind_front(print_completion, std::cref(program)));
  command& help =
      program.add(traits, "help", "Explain a command or a topic", "  troupe help config show",
                  {argument("topic", "", "A command or a topic").repeated(),
                   option("--man-pages", "FOLDER", "Write the manual pages of all commands there"),
                   flag("--reference", "List all commands with their options, in Markdown")},
                  std::bind_front(show_help, std::ref(program)));
  if (program.definition.topics.empty()) return;
  help.notes = "The topics of `troupe help` are " + topic_names(program.definition) + ".";
  program.parser.footer(program.parser.get_footer() + "\n" + help.notes);
}

}  // namespace troupe::cli
