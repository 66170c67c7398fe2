// `troupe help` and `troupe completion`.

#include <troupe/support/text.hpp>

#include <CLI/CLI.hpp>

#include <fstream>
#include <ostream>

#include "runtime/cli/command_line.hpp"
#include "runtime/cli/manual.hpp"

namespace troupe::cli {

/// The pages of docs/ that are topics, by file name. CMakeLists.txt generates it.
std::map<std::string_view, std::string_view> topic_files();

namespace {

struct help_request {
  std::vector<std::string> words;
  std::string manual_folder;
};

std::string topic_names() {
  return join(topic_files(), ", ", [](const auto& file) {
    return std::string(file.first.substr(0, file.first.find('.')));
  });
}

exit_code write_manual(const CLI::App& program, const std::filesystem::path& folder, console& io) {
  std::error_code failure;  // then the first page cannot be written either
  std::filesystem::create_directories(folder, failure);
  for (const auto& [name, page] : manual_pages(program)) {
    if (std::ofstream(folder / name) << page << std::flush) continue;
    print_error(io, "cannot write " + (folder / name).string());
    return exit_code::usage;
  }
  return exit_code::done;
}

exit_code show_help(const CLI::App& program, const help_request& request, console& io) {
  if (!request.manual_folder.empty()) return write_manual(program, request.manual_folder, io);
  auto words = request.words;
  const auto topics = topic_files();
  if (const auto topic = topics.find(join(words, " ") + ".md"); topic != topics.end()) {
    io.out << topic->second;
    return exit_code::done;
  }
  if (!words.empty() && !is_command(program, words.front())) {
    print_error(io, words.front() + " is neither a command nor one of the topics " + topic_names());
    return exit_code::usage;
  }
  words.emplace_back("--help");
  return run(words, io);
}

}  // namespace

void add_help_command(CLI::App& program, chosen_command& chosen) {
  auto request = std::make_shared<help_request>();
  auto& command = *program.add_subcommand("help", "Explain a command or a topic");
  const auto topics = "The topics of `troupe help` are " + topic_names() + ".";
  program.footer(program.get_footer() + "\n" + topics);
  command.footer("Examples:\n  troupe help cache save\n  troupe help troubleshooting | less\n\n" +
                 topics);
  command.add_option("topic", request->words, "A command or a topic");
  command
      .add_option("--man-pages", request->manual_folder,
                  "Write the manual pages of all commands there")
      ->type_name("FOLDER");
  command.callback([request, &program, &chosen] {
    chosen = [request, &program](console& io) { return show_help(program, *request, io); };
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
      io.out << bash_completion(program);
      return exit_code::done;
    };
  });
}

}  // namespace troupe::cli
