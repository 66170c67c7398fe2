#include "runtime/cli/command_line.hpp"
#include "runtime/config/keys.hpp"

namespace troupe::cli {
namespace {

exit_code check(invocation& call, console& io) {
  call.fail_with(exit_code::usage);
  const std::string file = call.value("file");
  config_request request;
  request.user_file = file;
  request.modules = io.modules;
  static_cast<void>(value_or_throw(load_options(request)));
  if (file.empty()) throw std::runtime_error("the name of the file is empty");
  call.text() << clean_text(file) << " holds\n";
  call.facts() = {{"file", file}, {"valid", true}};
  return exit_code::done;
}

exit_code show(invocation& call, console& io) {
  const loaded_options loaded = call.load_settings();
  const std::vector<config_key> keys = *config_keys(declarations_of(io.modules));
  table rows({{"key"}, {"value"}, {"from"}});
  for (const auto& source : loaded.sources) {
    const bool shipped = source.origin == "built in" || source.origin.starts_with("default.yaml");
    const auto key = std::ranges::find(keys, source.key, &config_key::name);
    if (shipped && key != keys.end() && !key->module.empty() &&
        !has_module(io.modules, key->module))
      continue;
    rows.add({{source.key, ink::strong},
              {source.value},
              {source.origin, shipped ? ink::dim : ink::good}});
    call.facts()[source.key] = {{"value", source.value}, {"from", source.origin}};
  }
  call.text() << rows.text(style_for(io, "auto"), 0);
  return exit_code::done;
}

}  // namespace

void add_config_command(command_table& program) {
  const command_adder add = program.family(
      "config", "Check and show the configuration",
      "  troupe config check my.yaml\n  troupe config show --config my.yaml", "", {});
  add("check", "Say what is wrong with a file, or that it holds", "  troupe config check my.yaml",
      {argument("file", "FILE", "YAML")}, check);
  add("show", "Every value that is in effect, and its origin",
      "  TROUPE__HTTP__PORT=9000 troupe config show", {}, show)
      .reads_settings = true;
}

}  // namespace troupe::cli
