#include <CLI/CLI.hpp>
#include <ostream>

#include <troupe/support/clean_text.hpp>
#include "runtime/cli/command_line.hpp"
#include "runtime/cli/settings.hpp"
#include "runtime/cli/table.hpp"
#include "runtime/config/keys.hpp"

namespace troupe::cli {
namespace {

exit_code check(const std::string& file, console& io) {
  config_request request;
  request.user_file = file;
  request.modules = io.modules;
  if (const auto loaded = load_options(request); !loaded || file.empty()) {
    print_error(io, loaded ? "the name of the file is empty" : loaded.error().text);
    return exit_code::usage;
  }
  io.out << clean_text(file) << " holds\n";
  return exit_code::done;
}

exit_code show(const settings_request& request, console& io) {
  auto loaded = load_settings(request, io);
  if (!loaded) {
    print_error(io, loaded.error().text);
    return exit_code::usage;
  }
  table rows({{"key"}, {"value"}, {"from"}});
  for (const auto& source : loaded->sources) {
    const bool shipped = source.origin == "built in" || source.origin.starts_with("default.yaml");
    const auto* key = find_key(source.key);
    if (shipped && key != nullptr && !key->module.empty() && !has_module(io.modules, key->module))
      continue;
    rows.add({{source.key, ink::strong},
              {source.value},
              {source.origin, shipped ? ink::dim : ink::good}});
  }
  io.out << rows.text(style_for(io, "auto"), 0);
  return exit_code::done;
}

}  // namespace

void add_config_command(CLI::App& program, chosen_command& chosen) {
  auto& config = *program.add_subcommand("config", "Check and show the configuration");
  config.require_subcommand(1);
  config.footer("Examples:\n  troupe config check my.yaml\n  troupe config show --config my.yaml");

  auto file = std::make_shared<std::string>();
  auto& checking =
      *config.add_subcommand("check", "Say what is wrong with a file, or that it holds");
  checking.footer("Example:\n  troupe config check my.yaml");
  checking.add_option("file", *file, "YAML")->required()->type_name("FILE");
  checking.callback([file, &chosen] { chosen = [file](console& io) { return check(*file, io); }; });

  auto request = std::make_shared<settings_request>();
  auto& showing = *config.add_subcommand("show", "Every value that is in effect, and its origin");
  showing.footer("Example:\n  TROUPE__HTTP__PORT=9000 troupe config show");
  add_settings_options(showing, *request);
  showing.callback(
      [request, &chosen] { chosen = [request](console& io) { return show(*request, io); }; });
}

}  // namespace troupe::cli
