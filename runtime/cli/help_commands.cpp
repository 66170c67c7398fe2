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

struct help_request {
  std::vector<std::string> words;
  std::string manual_folder;
};

std::string topic_names(const troupe::program& definition) {
  return join(definition.topics, ", ", [](const auto& file) {
    return std::string(file.first.substr(0, file.first.find('.')));
  });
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

exit_code show_help(const command_table& commands, const help_request& request, console& io) {
  const auto& program = commands.program;
  if (!request.manual_folder.empty()) return write_manual(program, request.manual_folder, io);
  auto words = request.words;
  const auto& topics = commands.definition.topics;
  if (const auto topic = topics.find(join(words, " ") + ".md"); topic != topics.end()) {
    io.out << topic->second;
    return exit_code::done;
  }
  if (!words.empty() && !is_command(program, words.front())) {
    print_error(io,
                words.front() + (topics.empty() ? " is no command"
                                                : " is neither a command nor one of the topics " +
                                                      topic_names(commands.definition)));
    return exit_code::usage;
  }
  words.emplace_back("--help");
  return run(commands.definition, words, io);
}

}  // namespace

void add_help_command(command_table& commands) {
  auto& program = commands.program;
  auto request = std::make_shared<help_request>();
  auto& command = *program.add_subcommand("help", "Explain a command or a topic");
  command.footer("Example:\n  troupe help config show");
  if (!commands.definition.topics.empty()) {
    const auto topics = "The topics of `troupe help` are " + topic_names(commands.definition) + ".";
    program.footer(program.get_footer() + "\n" + topics);
    command.footer(command.get_footer() + "\n\n" + topics);
  }
  command.add_option("topic", request->words, "A command or a topic");
  command
      .add_option("--man-pages", request->manual_folder,
                  "Write the manual pages of all commands there")
      ->type_name("FOLDER");
  command.callback([request, &commands] {
    commands.chosen = [request, &commands](console& io) {
      return show_help(commands, *request, io);
    };
  });
}

void add_completion_command(CLI::App& program, chosen_command& chosen) {
  auto shell = std::make_shared<std::string>();
  auto& command =
      *program.add_subcommand("completion", "Print the script that completes commands in a shell");
  command.footer("Example, for ~/.bashrc:\n  source <(troupe completion bash)");
  command.add_option("shell", *shell, "The shell")
      ->required()
      ->check(CLI::IsMember({"bash", "zsh"}));
  command.callback([shell, &program, &chosen] {
    chosen = [shell, &program](console& io) {
      if (*shell == "zsh")
        io.out << "autoload -U compinit bashcompinit && compinit && bashcompinit\n";
      io.out << bash_completion(program, *config_keys(declarations_of(io.modules)));
      return exit_code::done;
    };
  });
}

}  // namespace troupe::cli
