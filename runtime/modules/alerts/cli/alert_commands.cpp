// The commands below `alerts`.

#include <troupe/alerts.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <CLI/CLI.hpp>

#include <ostream>

#include "runtime/cli/remote_command.hpp"
#include "runtime/cli/table.hpp"

namespace troupe::cli {
namespace {

using nlohmann::json;

std::string text_in(const json& object, const char* member) {
  return clean_text(object.at(member).get<std::string>());
}

std::string list_in(const json& object, const char* member) {
  return clean_text(join(object.at(member).get<std::vector<std::string>>(), ", "));
}

std::string labels_in(const json& object) {
  return clean_text(join(object.at("labels").get<std::map<std::string, std::string>>(), ", ",
                         [](const auto& each) {
                           return concat({each.first, "=", each.second});
                         }));
}

void print_silences(const json& response, console& io) {
  table rows(
      {{"silence"}, {"rule"}, {"labels"}, {"until (UTC)"}, {"user"}, {"reason", false, true}});
  for (const json& each : response.at("silences")) {
    rows.add({{text_in(each, "id")},
              {text_in(each, "rule")},
              {labels_in(each)},
              {time_text(each.at("until_ms"))},
              {text_in(each, "user")},
              {text_in(each, "reason")}});
  }
  io.out << rows.text(style_for(io, "auto"), 0);
}

void print_channels(const json& response, console& io) {
  table rows({{"channel"}, {"type"}, {"severities"}, {"waiting", true}, {"problem", false, true}});
  for (const json& each : response.at("channels")) {
    rows.add({{text_in(each, "name")},
              {text_in(each, "type")},
              {list_in(each, "severities")},
              {each.at("waiting").dump()},
              {text_in(each, "problem"), ink::bad}});
  }
  io.out << (response.at("channels").empty() ? "No channel is configured, so nobody is notified.\n"
                                             : rows.text(style_for(io, "auto"), 0));
}

void print_rules(const json& response, console& io) {
  table rows({{"rule"}, {"severity"}, {"condition", false, true}});
  for (const json& each : response.at("rules")) {
    rows.add({{text_in(each, "name")}, {text_in(each, "severity")}, {text_in(each, "condition")}});
    if (each.at("problem") != "") rows.note(text_in(each, "problem"), 2);
  }
  io.out << rows.text(style_for(io, "auto"), 0);
}

void print_alerts(const json& response, console& io) {
  table rows(
      {{"state"}, {"severity"}, {"rule"}, {"since (UTC)"}, {"nodes"}, {"labels", false, true}});
  for (const json& each : response.at("alerts")) {
    rows.add({{text_in(each, "state"), each.at("state") == "firing" ? ink::bad : ink::plain},
              {text_in(each, "severity")},
              {text_in(each, "rule")},
              {each.at("since_ms") == 0 ? "" : time_text(each.at("since_ms"))},
              {list_in(each, "nodes")},
              {labels_in(each)}});
    rows.note(text_in(each, "detail"), 1);
    if (each.at("muted_by") != "") rows.note(concat({"muted by ", text_in(each, "muted_by")}), 1);
  }
  io.out << (response.at("alerts").empty() ? "No alert is pending or firing.\n"
                                           : rows.text(style_for(io, "auto"), 0))
         << '\n';
  if (!response.at("silences").empty()) {
    print_silences(response, io);
    io.out << '\n';
  }
  print_channels(response, io);
  for (const json& each : response.at("rules")) {
    if (each.at("default") == true || each.at("problem") == "") continue;
    io.out << "rule " << text_in(each, "name") << ": " << text_in(each, "problem") << '\n';
  }
  if (response.at("problem") != "")
    io.err << "the list may be incomplete: " << text_in(response, "problem") << '\n';
}

// A spreadsheet takes a cell for a formula if it begins with one of these signs.
std::string csv_cell(const cell& content) {
  const std::string_view start = trimmed(content.text).substr(0, 1);
  std::string out = start.find_first_of("=+-@") == 0 ? "\"'" : "\"";
  for (const char c : content.text) out.append(c == '"' ? 2 : 1, c);
  return out.append("\"");
}

void print_events(const json& response, console& io, bool as_csv) {
  table rows({{"time (UTC)"}, {"event"}, {"severity"}, {"rule"}, {"labels", false, true}});
  if (as_csv) io.out << "time,event,severity,rule,labels,detail\r\n";
  for (const json& each : response.at("events")) {
    std::vector<cell> row{
        {time_text(each.at("time_ms"))}, {text_in(each, "event")}, {text_in(each, "severity")},
        {text_in(each, "rule")},         {labels_in(each)},        {text_in(each, "detail")}};
    if (as_csv) io.out << join(row, ",", csv_cell) << "\r\n";
    row.pop_back();
    rows.add(std::move(row));
    if (each.at("detail") != "") rows.note(text_in(each, "detail"), 1);
  }
  if (as_csv) return;
  io.out << (response.at("events").empty() ? "Nothing has happened.\n"
                                           : rows.text(style_for(io, "auto"), 0));
}

result<exit_code> run_list(remote_command& command, console& /*io*/) {
  return command.show(command.call("GET", "/v1/alerts", {}),
                      command.value("rules").empty() ? print_alerts : print_rules);
}

result<exit_code> run_history(remote_command& command, console& /*io*/) {
  http_fields query = command.values();
  const bool as_csv =
      std::erase_if(query, [](const auto& each) { return each.first == "csv"; }) > 0;
  return command.show(
      command.call("GET", "/v1/alerts/history", query),
      [&](const json& response, console& io) { print_events(response, io, as_csv); });
}

remote_command::action posting(const char* path, void (*print)(const json&, console&)) {
  return [path, print](remote_command& command, console&) {
    return command.show(command.call("POST", path, command.values()), print);
  };
}

void print_unsilenced(const json& /*response*/, console& io) {
  io.out << "The silence has ended.\n";
}

void print_tested(const json& response, console& io) {
  io.out << "The channel has accepted a test notification.\n";
  if (response.at("problem") != "")
    io.err << "its waiting notifications are not resumed: " << text_in(response, "problem") << '\n';
}

}  // namespace
}  // namespace troupe::cli

void troupe::alerts_commands(cli::command_table& program) {
  using namespace cli;
  CLI::App& parent =
      *program.program.add_subcommand("alerts", "Show and silence alerts, test channels");
  parent.require_subcommand(1);
  parent.footer(
      "Example:\n  troupe alerts silence service_latency --for 2h --reason 'migration'\n\n"
      "`troupe help alerts` is the guide.");
  const auto add = [&](const char* name, const char* description, const char* examples,
                       remote_command::action run) -> remote_command& {
    return remote_command::add(parent, program.chosen, name, description, examples, std::move(run));
  };
  add("list", "Show pending and firing alerts, silences and channels",
      "  troupe alerts list\n  troupe alerts list --rules", run_list)
      .flag("--rules", "show the rules instead");
  remote_command& history =
      add("history", "Show what has fired, was resolved and was sent",
          "  troupe alerts history\n  troupe alerts history memory_high --csv", run_history);
  history.parameter("rule", "only the entries of this rule");
  history.parameter("--limit", "how many of the latest entries; 100 by default");
  history.flag("--csv", "print a table for spreadsheets");
  remote_command& silence =
      add("silence", "Keep alerts from being notified for some time",
          "  troupe alerts silence 'service_*' --label service=services/pricing --for 2h",
          posting("/v1/alerts/silence", print_silences));
  silence.parameter("rule", "its name; a star stands for any text").required();
  silence.parameters("--label", "NAME=VALUE that the alert must have");
  silence.parameter("--for", "how long; 1h by default");
  silence.parameter("--reason", "for the history");
  add("unsilence", "End a silence", "  troupe alerts unsilence 0123456789ab",
      posting("/v1/alerts/unsilence", print_unsilenced))
      .parameter("id", "as `alerts list` shows it")
      .required();
  add("test", "Send a test notification through a channel", "  troupe alerts test team",
      posting("/v1/alerts/test", print_tested))
      .parameter("channel", "its name in alerts.channels")
      .required();
}
