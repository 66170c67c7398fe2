#include "runtime/modules/discovery/cli/commands.hpp"

#include <CLI/CLI.hpp>

#include "actors/discovery/ingest/logs/parser_options.hpp"
#include "runtime/cli/node_access.hpp"
#include "runtime/modules/discovery/cli/evaluate_models.hpp"
#include "runtime/modules/discovery/cli/session.hpp"

#include <optional>

namespace troupe::cli {

CLI::Option& add_names_option(CLI::App& command, settings_request& request,
                              const char* description) {
  const auto set = [&request](const std::string& file) {
    if (!file.empty())
      request.shortcuts.push_back("models.names=" + std::filesystem::absolute(file).string());
  };
  return *command.add_option_function<std::string>("--names", set, description)->type_name("FILE");
}

void add_log_options(CLI::App& command, log_options& options) {
  const auto add = [&](const char* name, std::string log_options::*member, const char* values,
                       const char* description) {
    if (command.get_option_no_throw(name) != nullptr) return;
    const auto check = [member](const std::string& value) {
      log_options single;
      single.*member = value;
      const auto parsed = logs::parser_options::parse(single);
      // The text begins with the name of the option, which CLI11 puts in front of it too.
      return parsed ? "" : parsed.error().text.substr(parsed.error().text.find(' ') + 1);
    };
    command.add_option(name, options.*member, description)
        ->type_name(values)
        ->check(check)
        ->group("Logs");
  };
  add("--columns", &log_options::columns, "LIST",
      "Such as time,id,length,data; see `troupe help inputs`");
  add("--encoding", &log_options::encoding, "NAME", "hex, decimal, bits, base64 or pulses");
  add("--time-unit", &log_options::time_unit, "UNIT", "ns, us, ms, s, min, h or days");
  add("--date-order", &log_options::date_order, "ORDER", "dmy, mdy or ymd, in a table");
  command.add_flag("--keep-lines", options.keeps_lines, "Do not join, split or drop lines")
      ->group("Logs");
}

void add_input_options(CLI::App& command, std::vector<std::string>& files, live_source& live,
                       log_options& log, settings_request& request) {
  auto* file_option =
      command
          .add_option("file", files,
                      "Captures, logs or dumps (see `troupe help inputs`); - is the standard input")
          ->type_name("FILE");
  auto* interface_option = command
                               .add_option("-i,--interface", live.interface,
                                           "Capture there until Ctrl-C; needs root or CAP_NET_RAW")
                               ->type_name("NAME")
                               ->excludes(file_option);
  command.add_option("--filter", live.filter, "What to capture, as for tcpdump")
      ->type_name("FILTER")
      ->needs(interface_option);
  add_names_option(command, request, "Own names; else $XDG_DATA_HOME/troupe/names.model");
  add_log_options(command, log);
  command.parse_complete_callback([&files, &live] {
    if (files.empty() && live.interface.empty()) throw CLI::RequiredError("file");
  });
}

std::filesystem::path default_names_file(const console& io) {
  for (const auto& [variable, folder] :
       {std::pair("XDG_DATA_HOME", "troupe"), {"HOME", ".local/share/troupe"}})
    if (const auto found = io.environment.find(variable);
        found != io.environment.end() && found->second.starts_with('/'))
      return std::filesystem::path(found->second) / folder / "names.model";
  return {};
}

void use_default_names(loaded_options& settings, const console& io) {
  std::error_code unreachable;
  if (has_default(settings, "models.names") &&
      std::filesystem::exists(default_names_file(io), unreachable))
    settings.values.models.names = default_names_file(io);
}

void make_embedded(loaded_options& settings) {
  auto& values = settings.values;
  values.http.enabled = false;
  // Only `troupe node` loads and saves the cache, and joins a cluster.
  values.cache.warm_from.clear();
  values.cache.save_to.clear();
  values.cluster = {};
  if (has_default(settings, "log.level")) values.log.level = "error";
  if (has_default(settings, "compute.priority")) values.compute.priority = "normal";
  // A command makes one request at a time. On a busy machine, a breaker would only cost it results.
  if (has_default(settings, "breaker.enabled")) values.breaker.enabled = false;
}

}  // namespace troupe::cli

void troupe::discovery_commands(cli::command_table& program) {
  using namespace cli;
  for (const auto add : {add_discover_command, add_checksum_command, add_locate_command,
                         add_compare_command, add_diff_command, add_classify_command,
                         add_messages_command, add_cache_command, add_train_command}) {
    add(program.program, program.chosen);
  }
  program.model_evaluators = {{"classifier", evaluate_classifier}, {"grammar", evaluate_grammar}};
  program.node_extensions.push_back(
      {.options = {{"--warm-from", "cache.warm_from", "FILE|URL",
                    "Begin with saved answers, or with those of a running node"}},
       .examples =
           "  troupe node --warm-from answers.cache --set cache.save_to=answers.cache\n"
           "  troupe node --warm-from http://127.0.0.1:9000\n"
           "  curl --data-binary @capture.pcap -H 'Content-Type: application/vnd.tcpdump.pcap' \\\n"
           "       'http://127.0.0.1:8080/v1/discover?mode=fast&deadline_ms=500'\n"
           "  curl -X POST --oauth2-bearer \"$(cat ~/.local/state/troupe/token)\" \\\n"
           "       'http://127.0.0.1:8080/v1/breakers/order?dependency=grammar&order=reset'\n",
       // A reload must not change the setting, though the other node may have ended by then.
       .adjust = [token_file = std::make_shared<std::optional<std::string>>()](
                     loaded_options& settings, const console& io) {
         cache_section& cache = settings.values.cache;
         if (!cache.warm_token_file.empty()) return;
         if (!*token_file) *token_file = default_token_file_for(cache.warm_from, io);
         cache.warm_token_file = **token_file;
       }});
}
