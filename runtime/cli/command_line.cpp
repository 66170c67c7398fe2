#include "runtime/cli/command_line.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>

namespace troupe::cli {
namespace {

exit_code handle_parse_error(CLI::App& program, const CLI::ParseError& error, console& io) {
  if (error.get_exit_code() == 0) {  // --help or --version
    program.exit(error, io.out, io.err);
    return exit_code::done;
  }
  std::string command = "troupe";
  for (const auto* subcommand : program.get_subcommands()) command += " " + subcommand->get_name();
  print_error(io, std::string(error.what()) + " (" + command + " --help shows what is allowed)");
  return exit_code::usage;
}

}  // namespace

bool is_command(const CLI::App& program, const std::string& name) {
  const auto has_name = [&](const CLI::App* command) { return command->get_name() == name; };
  return !program.get_subcommands(has_name).empty();
}

exit_code run(const std::vector<std::string>& arguments, console& io) {
  CLI::App program{"Finds out how an unknown protocol works from captured traffic.", "troupe"};
  program.set_version_flag("--version", "troupe " TROUPE_VERSION);
  program.require_subcommand(1);
  program.failure_message(CLI::FailureMessage::simple);
  program.footer("Example:\n  troupe discover capture.pcap\n\n`troupe COMMAND --help` says more.");
  chosen_command chosen;
  add_discover_command(program, chosen);
  add_checksum_command(program, chosen);
  add_locate_command(program, chosen);
  add_compare_command(program, chosen);
  add_diff_command(program, chosen);
  add_classify_command(program, chosen);
  add_messages_command(program, chosen);
  add_node_command(program, chosen);
  add_cluster_command(program, chosen);
  add_audit_command(program, chosen);
  add_store_command(program, chosen);
  add_open_command(program, chosen);
  add_token_command(program, chosen);
  add_config_command(program, chosen);
  add_sla_command(program, chosen);
  add_cache_command(program, chosen);
  add_train_command(program, chosen);
  add_completion_command(program, chosen);
  add_help_command(program, chosen);
  if (!arguments.empty() && !arguments.front().starts_with('-') &&
      !is_command(program, arguments.front())) {
    print_error(io, "there is no command " + arguments.front() + " (troupe --help lists them)");
    return exit_code::usage;
  }
  try {
    auto reversed = arguments;  // CLI11 expects them reversed
    std::reverse(reversed.begin(), reversed.end());
    program.parse(std::move(reversed));
  } catch (const CLI::ParseError& error) {
    return handle_parse_error(program, error, io);
  }
  return chosen(io);
}

}  // namespace troupe::cli
