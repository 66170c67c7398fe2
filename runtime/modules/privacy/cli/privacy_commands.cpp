#include <troupe/privacy.hpp>

#include "runtime/cli/command_line.hpp"
#include "runtime/modules/privacy/operations.hpp"
#include "runtime/store/shared_state.hpp"

namespace troupe::privacy {
namespace {

using cli::console;
using cli::exit_code;
using cli::invocation;

std::string printable(const json& value) {
  return value.is_string() ? clean_text(value.get<std::string>()) : value.dump();
}

void print_list(const json& response, console& io) {
  for (const auto& [medium, title] : {std::pair{"table", "Tables"},
                                      {"packed", "Within rows of the store"},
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
    io.out << cli::json_line(response, 2);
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
  print_error(io, "it is not finished; fix that and run it again");
  return exit_code::some_rejected;
}

std::string value_if_declared(const invocation& call, const std::string& name) {
  return call.declares(name) ? call.value(name) : "";
}

json execute_on_node(const privacy_operation& operation, const invocation& call) {
  return json::parse(call.ask(operation.argument == nullptr ? "GET" : "POST",
                              concat({"/v1/privacy/", operation.name}), call.query({"subject"}),
                              value_if_declared(call, "subject"))
                         .dump());
}

result<json> execute_on_store(const privacy_operation& operation, invocation& call,
                              console& io) try {
  const std::vector<const module_declaration*> modules = declarations_of(io.modules);
  const catalog data(call.settings(), modules, false,
                     [&io](const std::string& warning) { print_error(io, warning); });
  const durable_store database(data.settings().store);
  database.implementation()->modules = store::tables_of(modules);
  bool is_interrupted = false;
  return operation.execute(
      {.database = database,
       .data = data,
       .argument = value_if_declared(call, "subject"),
       .user = io.environment.contains("USER") ? io.environment["USER"].substr(0, 256) : "command",
       .reason = value_if_declared(call, "--reason"),
       .should_stop =
           [&] { return is_interrupted = is_interrupted || io.poll_signal().has_value(); },
       .progress = [&](std::string_view step) { call.progress(step, 0, 0); }});
} catch (const std::runtime_error& failure) {
  return error{errc::bad_config, failure.what()};
}

exit_code run_operation(const privacy_operation& operation, invocation& call, console& io) {
  const json response = call.has("--node") || call.has("--token-file")
                            ? execute_on_node(operation, call)
                            : cli::value_or_throw(execute_on_store(operation, call, io));
  call.out().flush();  // It erases the line of progress.
  return print_response(operation.name, response, call.as_json(), io);
}

void add_operation(const cli::command_adder& add, const privacy_operation& operation) {
  const std::map<std::string, const char*> examples{{"list", "--config troupe.yaml"},
                                                    {"export", "192.0.2.7 > data.json"},
                                                    {"erase", "ann --reason 'ticket 4711'"},
                                                    {"hold", "192.0.2.7 --reason 'case 12'"},
                                                    {"release", "17"},
                                                    {"pseudonym", "192.0.2.7"}};
  cli::parameter_list parameters{
      cli::option("--node", "URL", "ask this node; without it, the command uses the store")};
  if (operation.argument != nullptr)
    parameters.push_back(cli::argument("subject", "", operation.argument));
  if (operation.is_audited()) parameters.push_back(cli::reason_option());
  add(operation.name, operation.description,
      concat({"  troupe privacy ", operation.name, " ", examples.at(operation.name)}), parameters,
      std::bind_front(run_operation, std::cref(operation)))
      .prints_secrets = true;
}

void print_compliance(const nlohmann::json& report, console& io) {
  const cli::style style = style_for(io, "auto");
  io.out << "SOC 2 evidence of node " << cli::text_at(report, "node") << " at "
         << cli::time_text(report.at("time_ms")) << " UTC\n\n";
  for (const nlohmann::json& check : report.at("checks")) {
    const std::string verdict = check.at("status") == "pass" ? paint(style, cli::ink::good, "pass")
                                                             : paint(style, cli::ink::bad, "FAIL");
    io.out << (check.at("evidence").empty() ? "none" : verdict) << "  "
           << cli::text_at(check, "criterion") << ' ' << cli::text_at(check, "title") << '\n';
    if (check["evidence"].empty()) io.out << "        nothing is recorded yet\n";
    for (const nlohmann::json& item : check["evidence"])
      io.out << (item.at("good").get<bool>() ? "      + " : "      - ")
             << cli::text_at(item, "text") << '\n';
  }
  io.out << "\nNot shown: " << cli::text_at(report, "not_shown") << ".\n";
}

exit_code report_compliance(invocation& call, console& /*io*/) {
  const nlohmann::json report = call.ask("GET", "/v1/compliance");
  call.present(report, print_compliance);
  for (const nlohmann::json& check : report.at("checks")) {
    if (check.at("status") == "fail") return exit_code::differs;
  }
  return exit_code::done;
}

}  // namespace
}  // namespace troupe::privacy

void troupe::privacy_commands(cli::command_table& program) {
  const cli::command_adder add =
      program.family("privacy", "Export, erase and hold personal data",
                     "  troupe privacy export 192.0.2.7 -o data.json\n  troupe privacy erase ann",
                     "If the store has pseudonyms, an address needs the privacy.pseudonym_key_file "
                     "that wrote them.\n"
                     "After a change of the key, run the command once with each.",
                     {.notes = "Exit codes: 0 done, 1 not finished, 2 usage or configuration, 3 "
                               "rejected or no store,\n4 interrupted.",
                      .asks_node = true,
                      .reads_settings = true});
  for (const auto& operation : privacy::privacy_operations())
    privacy::add_operation(add, operation);
  const cli::command_adder add_evidence =
      program.family("compliance", "Evidence for an audit", "  troupe compliance report", "",
                     cli::remote_traits());
  add_evidence("report", "Check a running node against criteria of SOC 2",
               "  troupe compliance report --json -o evidence.json", {},
               privacy::report_compliance);
}
