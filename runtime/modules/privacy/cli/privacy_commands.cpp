#include <troupe/privacy.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <CLI/CLI.hpp>

#include "runtime/cli/remote_command.hpp"
#include "runtime/cli/settings.hpp"
#include "runtime/drivers/store/shared_state.hpp"
#include "runtime/modules/privacy/operations.hpp"

namespace troupe::privacy {
namespace {

using cli::console;
using cli::exit_code;
using cli::remote_command;

std::string printable(const json& value) {
  return value.is_string() ? clean_text(value.get<std::string>()) : value.dump();
}

void print_list(const json& response, console& io) {
  for (const auto& [medium, title] : {std::pair{"table", "Tables"},
                                      {"memory", "Memory of each node"},
                                      {"cache", "Caches outside of the node"},
                                      {"unreachable", "Out of reach"}}) {
    io.out << title << '\n';
    for (const json& data : response.at("data")) {
      if (data.at("medium") != medium || printable(data.at("holds")).empty()) continue;
      io.out << "  " << printable(data.at("name")) << ": " << printable(data["holds"]) << "\n      "
             << printable(data.at("kept")) << '\n';
    }
  }
  if (!response.at("undeclared").empty())
    io.out << "Tables without a declaration: " << join(response["undeclared"], ", ", printable)
           << '\n';
  io.out << (response.at("holds").empty() ? "No legal holds.\n" : "Legal holds\n");
  for (const json& hold : response["holds"]) {
    io.out << "  " << printable(hold.at("id")) << "  " << printable(hold.at("subject")) << ", by "
           << printable(hold.at("user")) << " at " << cli::time_text(hold.at("time_ms")) << ": "
           << printable(hold.at("reason")) << '\n';
  }
}

void print_erasure(const json& report, console& io) {
  const auto names = [&](const char* key) {
    return report.at(key).empty() ? "none" : join(report[key], ", ", printable);
  };
  const char* nothing_found =
      report.value("other_keys", json::array()).empty()
          ? "A search of all tables no longer finds the subject.\n"
          : "Rows under other keys of pseudonyms may still name the subject.\n";
  io.out << "Erasure " << printable(report.at("erasure")) << " in " << printable(report.at("store"))
         << '\n'
         << (report.at("tables").empty()
                 ? "No row was changed.\n"
                 : "Rows removed or redacted, with those that depend on them:\n");
  for (const auto& table : report["tables"].items())
    io.out << "  " << clean_text(table.key()) << ": " << printable(table.value()) << '\n';
  io.out << "Nodes that have erased their memory: " << names("nodes")
         << "\nOther caches emptied: " << names("caches") << "\n\n"
         << (report.at("remaining").empty() ? nothing_found
                                            : "Rows that still name the subject:\n");
  for (const json& each : report["remaining"])
    io.out << "  " << printable(each.at("table")) << ": " << printable(each.at("rows")) << " ("
           << printable(each.at("reason")) << ")\n";
  io.out << "\nIt cannot reach:\n";
  for (const json& each : report.at("not_reached"))
    io.out << "  " << printable(each.at("name")) << ": " << printable(each.at("holds"))
           << "\n      " << printable(each.at("remedy")) << '\n';
}

exit_code print_response(std::string_view operation, const json& response, bool as_json,
                         console& io) {
  if (as_json || operation == "export") {
    io.out << json_text(response, 2) << '\n';
  } else if (operation == "list") {
    print_list(response, io);
  } else if (operation == "erase") {
    print_erasure(response, io);
  } else if (operation == "hold") {
    io.out << "Legal hold " << printable(response.at("hold")) << " is in force.\n";
  } else if (operation == "release") {
    io.out << "Legal hold " << printable(response.at("released")) << " has ended.\n";
  } else {
    io.out << printable(response.at("pseudonym")) << '\n';
  }
  if (const json keys = response.value("other_keys", json::array()); !keys.empty())
    print_error(io, concat({"this covers one key of pseudonyms; run it once with each other key "
                            "that was in use (fingerprints: ",
                            join(keys, ", ", printable), ")"}));
  const json problems = response.value("problems", json::array());
  for (const json& problem : problems) print_error(io, printable(problem));
  if (problems.empty()) return exit_code::done;
  print_error(io, "it is not finished; mend that and run it again");
  return exit_code::some_rejected;
}

result<json> execute_on_node(const privacy_operation& operation, remote_command& call) {
  http_fields query = call.values();
  std::erase_if(query, [](const auto& each) { return each.first != "reason"; });
  const result<nlohmann::json> response =
      call.call(operation.argument == nullptr ? "GET" : "POST",
                concat({"/v1/privacy/", operation.name}), query, call.value("subject"));
  if (!response) return response.error();
  return json::parse(response->dump());
}

result<json> execute_on_store(const privacy_operation& operation, const remote_command& call,
                              const cli::settings_request& request, console& io) try {
  const std::vector<const module_declaration*> modules = declarations_of(io.modules);
  const catalog data(value_of(load_settings(request, io)).values, modules, false,
                     [&io](const std::string& warning) { print_error(io, warning); });
  const durable_store database(data.settings().store);
  database.implementation()->modules = store::tables_of(modules);
  bool is_interrupted = false;
  return operation.execute(
      {.database = database,
       .data = data,
       .argument = call.value("subject"),
       .user = io.environment.contains("USER") ? io.environment["USER"].substr(0, 256) : "command",
       .reason = call.value("reason"),
       .should_stop =
           [&] { return is_interrupted = is_interrupted || io.poll_signal().has_value(); },
       .progress =
           [&](std::string_view step) {
             if (io.err_is_terminal) io.err << step << " ...\n";
           }});
} catch (const std::runtime_error& failure) {
  return error{errc::bad_config, failure.what()};
}

void add_operation(CLI::App& parent, cli::chosen_command& chosen,
                   const privacy_operation& operation) {
  const std::map<std::string, const char*> examples{{"list", "--config troupe.yaml"},
                                                    {"export", "192.0.2.7 > data.json"},
                                                    {"erase", "ann --reason 'ticket 4711'"},
                                                    {"hold", "192.0.2.7 --reason 'case 12'"},
                                                    {"release", "17"},
                                                    {"pseudonym", "192.0.2.7"}};
  const auto request = std::make_shared<cli::settings_request>();
  const auto run = [&operation, request](remote_command& call, console& io) -> result<exit_code> {
    const result<json> response = call.app().count("--node") + call.app().count("--token-file") > 0
                                      ? execute_on_node(operation, call)
                                      : execute_on_store(operation, call, *request, io);
    if (!response) return response.error();
    return print_response(operation.name, *response, call.as_json(), io);
  };
  remote_command& command =
      remote_command::add(parent, chosen, operation.name, operation.description, {}, run);
  const char* exit_codes =
      "\n\nExit codes: 0 done, 1 not finished, 2 usage or configuration, 3 rejected or no "
      "store,\n4 interrupted.";
  command.app().footer(concat({"Example:\n  troupe privacy ", operation.name, " ",
                               examples.at(operation.name), exit_codes}));
  command.app()
      .get_option("--node")
      ->description("ask this node; without it, the command uses the store")
      ->default_str("");
  command.app().get_option("--json")->description("print JSON");
  add_settings_options(command.app(), *request);
  if (operation.argument != nullptr) command.parameter("subject", operation.argument).required();
  if (operation.is_audited()) command.with_reason();
}

void print_compliance(const nlohmann::json& report, console& io) {
  const cli::style style = style_for(io, "auto");
  const auto text = [](const nlohmann::json& value) {
    return clean_text(value.get<std::string>());
  };
  io.out << "SOC 2 evidence of node " << text(report.at("node")) << " at "
         << cli::time_text(report.at("time_ms")) << " UTC\n\n";
  for (const nlohmann::json& check : report.at("checks")) {
    const std::string verdict = check.at("status") == "pass" ? paint(style, cli::ink::good, "pass")
                                                             : paint(style, cli::ink::bad, "FAIL");
    io.out << (check.at("evidence").empty() ? "none" : verdict) << "  "
           << text(check.at("criterion")) << ' ' << text(check.at("title")) << '\n';
    if (check["evidence"].empty()) io.out << "        nothing is recorded yet\n";
    for (const nlohmann::json& item : check["evidence"])
      io.out << (item.at("good").get<bool>() ? "      + " : "      - ") << text(item.at("text"))
             << '\n';
  }
  io.out << "\nNot shown: " << text(report.at("not_shown")) << ".\n";
}

result<exit_code> report_compliance(remote_command& call, console& /*io*/) {
  const result<nlohmann::json> report = call.call("GET", "/v1/compliance", {});
  if (const result<exit_code> shown = call.show(report, print_compliance); !shown)
    return shown.error();
  for (const nlohmann::json& check : report->at("checks")) {
    if (check.at("status") == "fail") return exit_code::differs;
  }
  return exit_code::done;
}

}  // namespace
}  // namespace troupe::privacy

void troupe::privacy_commands(cli::command_table& program) {
  CLI::App& data =
      *program.program.add_subcommand("privacy", "Export, erase and hold personal data");
  data.require_subcommand(1);
  data.footer(
      "Examples:\n  troupe privacy export 192.0.2.7 > data.json\n  troupe privacy erase ann\n\n"
      "If the store has pseudonyms, an address needs the privacy.pseudonym_key_file that wrote "
      "them.\n"
      "After a change of the key, run the command once with each.");
  for (const auto& operation : privacy::privacy_operations())
    privacy::add_operation(data, program.chosen, operation);
  CLI::App& compliance = *program.program.add_subcommand("compliance", "Evidence for an audit");
  compliance.require_subcommand(1);
  compliance.footer("Example:\n  troupe compliance report");
  cli::remote_command::add(
      compliance, program.chosen, "report", "Check a running node against criteria of SOC 2",
      "  troupe compliance report --json > evidence.json", privacy::report_compliance);
}
