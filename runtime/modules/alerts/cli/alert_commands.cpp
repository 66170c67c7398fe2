// The commands below `alerts`.

#include <troupe/alerts.hpp>

#include "runtime/cli/command_line.hpp"

namespace troupe::cli {
namespace {

using nlohmann::json;

std::string labels_in(const json& object) {
  return clean_text(join(object.at("labels").get<std::map<std::string, std::string>>(), ", ",
                         [](const auto& each) { return concat({each.first, "=", each.second}); }));
}

void print_silences(const json& response, console& io) {
  table rows(
      {{"silence"}, {"rule"}, {"labels"}, {"until (UTC)"}, {"user"}, {"reason", false, true}});
  for (const json& each : response.at("silences")) {
    rows.add({{text_at(each, "id")},
              {text_at(each, "rule")},
              {labels_in(each)},
              {time_text(each.at("until_ms"))},
              {text_at(each, "user")},
              {text_at(each, "reason")}});
  }
  print_table(io, rows);
}

void print_channels(const json& response, console& io) {
  table rows({{"channel"}, {"type"}, {"severities"}, {"waiting", true}, {"problem", false, true}});
  for (const json& each : response.at("channels")) {
    rows.add({{text_at(each, "name")},
              {text_at(each, "type")},
              {list_at(each, "severities")},
              {each.at("waiting").dump()},
              {text_at(each, "problem"), ink::bad}});
  }
  print_table(io, rows, "No channel is configured, so nobody is notified.");
}

void print_rules(const json& response, console& io) {
  table rows({{"rule"}, {"severity"}, {"condition", false, true}});
  for (const json& each : response.at("rules")) {
    rows.add({{text_at(each, "name")}, {text_at(each, "severity")}, {text_at(each, "condition")}});
    if (each.at("problem") != "") rows.note(text_at(each, "problem"), 2);
  }
  print_table(io, rows);
}

void print_alerts(const json& response, console& io) {
  table rows(
      {{"state"}, {"severity"}, {"rule"}, {"since (UTC)"}, {"nodes"}, {"labels", false, true}});
  for (const json& each : response.at("alerts")) {
    rows.add({{text_at(each, "state"), each.at("state") == "firing" ? ink::bad : ink::plain},
              {text_at(each, "severity")},
              {text_at(each, "rule")},
              {each.at("since_ms") == 0 ? "" : time_text(each.at("since_ms"))},
              {list_at(each, "nodes")},
              {labels_in(each)}});
    rows.note(text_at(each, "detail"), 1);
    if (each.at("muted_by") != "") rows.note(concat({"muted by ", text_at(each, "muted_by")}), 1);
  }
  print_table(io, rows, "No alert is pending or firing.");
  io.out << '\n';
  if (!response.at("silences").empty()) {
    print_silences(response, io);
    io.out << '\n';
  }
  print_channels(response, io);
  for (const json& each : response.at("rules")) {
    if (each.at("default") == true || each.at("problem") == "") continue;
    io.out << "rule " << text_at(each, "name") << ": " << text_at(each, "problem") << '\n';
  }
  if (response.at("problem") != "")
    io.err << "the list may be incomplete: " << text_at(response, "problem") << '\n';
}

void print_events(const json& response, console& io, bool as_csv) {
  table rows({{"time (UTC)"}, {"event"}, {"severity"}, {"rule"}, {"labels", false, true}});
  if (as_csv) io.out << "time,event,severity,rule,labels,detail\r\n";
  for (const json& each : response.at("events")) {
    std::vector<cell> row{
        {time_text(each.at("time_ms"))}, {text_at(each, "event")}, {text_at(each, "severity")},
        {text_at(each, "rule")},         {labels_in(each)},        {text_at(each, "detail")}};
    if (as_csv)
      io.out << join(row, ",", [](const cell& part) { return csv_cell(part.text); }) << "\r\n";
    row.pop_back();
    rows.add(std::move(row));
    if (each.at("detail") != "") rows.note(text_at(each, "detail"), 1);
  }
  if (as_csv) return;
  print_table(io, rows, "Nothing has happened.");
}

exit_code run_list(invocation& call, console& /*io*/) {
  return call.present(call.ask("GET", "/v1/alerts"),
                      call.has("--rules") ? print_rules : print_alerts);
}

exit_code run_history(invocation& call, console& /*io*/) {
  const bool as_csv = call.has("--csv") || call.format() == "csv";
  return call.present(
      call.ask("GET", "/v1/alerts/history", call.query({"--csv"})),
      [&](const json& response, console& io) { print_events(response, io, as_csv); });
}

void print_unsilenced(const json& /*response*/, console& io) {
  io.out << "The silence has ended.\n";
}

void print_tested(const json& response, console& io) {
  io.out << "The channel has accepted a test notification.\n";
  if (response.at("problem") != "")
    io.err << "its waiting notifications are not resumed: " << text_at(response, "problem") << '\n';
}

}  // namespace
}  // namespace troupe::cli

void troupe::alerts_commands(cli::command_table& program) {
  using namespace cli;
  const command_adder add =
      program.family("alerts", "Show and silence alerts, test channels",
                     "  troupe alerts silence service_latency --for 2h --reason 'migration'",
                     "`troupe help alerts` is the guide.", remote_traits());
  add("list", "Show pending and firing alerts, silences and channels",
      "  troupe alerts list\n  troupe alerts list --rules",
      {flag("--rules", "show the rules instead")}, run_list);
  add("history", "Show what has fired, was resolved and was sent",
      "  troupe alerts history\n  troupe alerts history memory_high --csv",
      {option("rule", "", "only the entries of this rule"),
       option("--limit", "N", "how many of the latest entries; 100 by default"),
       flag("--csv", "the same as --format csv")},
      run_history)
      .formats.emplace_back("csv");
  add("silence", "Keep alerts from being notified for some time",
      "  troupe alerts silence 'service_*' --label service=services/pricing --for 2h",
      {argument("rule", "", "its name; a star stands for any text"),
       option("--label", "", "NAME=VALUE that the alert must have").repeated(),
       option("--for", "TIME", "how long; 1h by default"),
       option("--reason", "", "for the history")},
      showing("POST", "/v1/alerts/silence", print_silences));
  add("unsilence", "End a silence", "  troupe alerts unsilence 0123456789ab",
      {argument("id", "", "as `alerts list` shows it")},
      showing("POST", "/v1/alerts/unsilence", print_unsilenced));
  add("test", "Send a test notification through a channel", "  troupe alerts test team",
      {argument("channel", "", "its name in alerts.channels")},
      showing("POST", "/v1/alerts/test", print_tested));
}
