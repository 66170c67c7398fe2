#include <pwd.h>
#include <unistd.h>
#include <troupe/support/enum_named.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/tables/times.hpp>

#include "runtime/cli/command_line.hpp"
#include "runtime/modules/learning/changes.hpp"
#include "runtime/modules/learning/cli/finding_report.hpp"
#include "runtime/modules/learning/cli/local_workspace.hpp"
#include "runtime/modules/learning/documents.hpp"
#include "runtime/modules/learning/intake.hpp"

namespace troupe::learning {
namespace {

using cli::console;
using cli::exit_code;
using cli::invocation;
using cli::value_or_throw;

using learning_action = exit_code (*)(invocation&, const workspace&, console&);

std::int64_t finding_id(const invocation& call) {
  return parse_number<std::int64_t>(call.value("id")).value_or(0);
}

std::string login_name(console& io) {
  if (!io.environment["USER"].empty()) return io.environment["USER"];
  passwd entry{};
  passwd* found = nullptr;
  std::array<char, 4096> buffer{};
  getpwuid_r(getuid(), &entry, buffer.data(), buffer.size(), &found);
  return found != nullptr ? found->pw_name : fmt::format("uid-{}", getuid());
}

exit_code print_document(const std::string& text, console& io) {
  io.out << (text.empty() ? "The feedback shows none yet." : text)
         << (text.ends_with('\n') ? "" : "\n");
  return exit_code::done;
}

// A typing error must not pass for a project in which all is well.
void note_unknown_project(invocation& call, const workspace& team) {
  const result<std::vector<project_row>> projects = team.projects(call.value("--project"));
  if (call.value("--project").empty() || !projects || !projects->empty()) return;
  call.warn("the store has no such project; see `findings projects`");
}

// Returns whether all findings were accepted.
bool import_one_file(invocation& call, const workspace& team, const std::string& path) {
  const std::string project = call.value("--project");
  import_order order{path, project.empty() ? team.settings.project : project, call.has("--again")};
  order.date_order =
      value_or_throw(tables::notation_options::parse("", call.value("--date-order"), "")).order;
  intake_counts counts;
  order.after_batch = [&] { call.progress("findings", counts.added + counts.repeats, 0); };
  const result<import_report> report = import_findings(team, order, counts);
  if (report || counts.added + counts.repeats > 0) {
    call.text() << fmt::format("{}: {} new and {} repeated in the project {}\n", clean_text(path),
                               counts.added, counts.repeats, order.project);
    call.facts()["files"].push_back({{"file", path},
                                     {"project", order.project},
                                     {"new", counts.added},
                                     {"repeated", counts.repeats},
                                     {"known", counts.known}});
  }
  if (!report)
    cli::throw_if({report.error().code, fmt::format("{}: {}", path, report.error().text)});
  call.facts()["files"].back().update(
      {{"skipped", report->skipped}, {"rejected", report->rejected}});
  for (const std::string& note : report->notes) call.warn(fmt::format("{}: {}", path, note));
  if (counts.known > 0)
    call.text() << "  " << counts.known << " imported before; --again counts them as repeats\n";
  if (report->skipped > 0)
    call.text() << "  " << report->skipped << " skipped, which are no findings\n";
  if (report->rejected == 0) return true;
  call.text() << "  " << report->rejected << " rejected\n";
  for (const std::string& problem : report->problems)
    call.warn(fmt::format("{}: {}", path, problem));
  return false;
}

exit_code import_command(invocation& call, const workspace& team, console& /*io*/) {
  exit_code code = exit_code::done;
  for (const std::string& path : call.values("files"))
    if (!import_one_file(call, team, path)) code = exit_code::some_rejected;
  return code;
}

exit_code list_command(invocation& call, const workspace& team, console& io) {
  const bool as_csv = call.has("--csv") || call.format() == "csv";
  list_query query{.limit = call.as_json() || as_csv ? UINT32_MAX : 20};
  query.project = call.value("--project");
  query.state = call.value("--state", query.state);
  query.group = call.value("--group");
  query.offset = call.number<std::uint32_t>("--offset");
  if (call.has("--limit")) query.limit = call.number<std::uint32_t>("--limit");
  const bool is_filtered = query.state != "all" || !query.group.empty() || query.offset > 0;
  const finding_page page = value_or_throw(views(team).page(query));
  note_unknown_project(call, team);
  if (call.as_json()) {
    print_finding_array(page, io);
  } else if (as_csv) {
    print_finding_csv(page, io);
  } else if (page.findings.empty() && is_filtered) {
    io.out << "No findings match. Leave out --state, --group and --offset to see more.\n";
  } else if (page.findings.empty()) {
    io.out << "No findings. `findings import` and the key learning.enabled bring some.\n";
  } else {
    print_finding_table(page, io);
  }
  return exit_code::done;
}

exit_code show_command(invocation& call, const workspace& team, console& io) {
  const finding_details details = value_or_throw(views(team).details(finding_id(call)));
  if (call.as_json()) return print_document(json_text(details), io);
  print_finding(details, io);
  return exit_code::done;
}

exit_code projects_command(invocation& call, const workspace& team, console& /*io*/) {
  const std::vector<project_row> projects = value_or_throw(team.projects());
  call.text() << (projects.empty() ? "There is no project.\n" : "findings  project\n");
  call.facts() = nlohmann::json::array();
  for (const project_row& project : projects) {
    const bool is_open = team.is_open(learning_part::findings, project.name);
    call.text() << fmt::format("{:8}  {}{}\n", project.findings, project.name,
                               is_open ? "" : " (gate closed)");
    call.facts().push_back(
        {{"name", project.name}, {"findings", project.findings}, {"gate_open", is_open}});
  }
  return exit_code::done;
}

exit_code delete_command(invocation& call, const workspace& team, console& io) {
  const std::string project = call.value("--project");
  if (project.empty() && finding_id(call) == 0)
    cli::throw_if({errc::bad_config, "name an id, or a --project"});
  cli::throw_if(delete_findings(team, project, finding_id(call), clean_text(login_name(io))));
  call.text() << "Deleted, with the feedback.\n";
  call.facts()["deleted"] = project.empty() ? nlohmann::json{{"id", finding_id(call)}}
                                            : nlohmann::json{{"project", project}};
  return exit_code::done;
}

template <document_kind Kind>
exit_code document_command(invocation& call, const workspace& team, console& io) {
  note_unknown_project(call, team);
  views reader(team);
  if (Kind == document_kind::insights && call.has("--report")) {
    if (call.as_json()) call.reject("--report has only the format text");
    return print_document(value_or_throw(reader.latest_reports(call.value("--project"))), io);
  }
  print_document(value_or_throw(reader.document(Kind, call.value("--project"), call.as_json())),
                 io);
  if (Kind == document_kind::insights)
    call.text() << "\nSee also `findings precision` and `findings patterns`.\n";
  return exit_code::done;
}

exit_code feedback_command(invocation& call, const workspace& team, console& io) {
  finding_feedback feedback;
  feedback.finding_id = finding_id(call);
  feedback.user = call.value("--user").empty() ? login_name(io) : call.value("--user");
  feedback.corrected_name = call.value("--name");
  feedback.corrected_field = call.value("--field");
  feedback.comment = call.value("--comment");
  std::string action = call.value("verdict");
  std::ranges::replace(action, '-', '_');
  if (const std::optional<verdict> value = enum_named(action, verdicts)) {
    feedback.verdict = static_cast<feedback_verdict>(*value);
    cli::throw_if(store_feedback(team, feedback, login_name(io)));
  } else if (action == "undo") {
    const bool is_removed =
        value_or_throw(remove_feedback(team, finding_id(call), feedback.user, login_name(io)));
    action = is_removed ? "taken back" : "nothing to take back";
  } else {
    cli::throw_if({errc::bad_config, "a verdict is right, wrong, duplicate, not-worth-it or undo"});
  }
  call.text() << fmt::format("Finding {}, {}: {}\n", finding_id(call), clean_text(feedback.user),
                             action);
  call.facts() = {{"id", finding_id(call)}, {"user", feedback.user}, {"action", action}};
  return exit_code::done;
}

cli::command_action on_store(learning_action action) {
  return [action](invocation& call, console& io) {
    return action(call, value_or_throw(local_workspace(call.settings(), io.modules)), io);
  };
}

void add_learning_commands(cli::command_table& program) {
  using cli::argument, cli::flag, cli::option;
  // Each change is a transaction, so a signal may end the process at any point.
  const cli::command_traits traits{
      .notes =
          "It works on the store and needs no node. `troupe help learning` is the guide.\n"
          "Exit codes: 0 done, 1 an import has rejected some, 2 usage or configuration, 3 failed.",
      .reads_settings = true,
      .polls_signals = false};
  const cli::command_adder add = program.family(
      "findings", "Keep findings, and list them by rank",
      "  troupe findings import eve.json --project office\n  troupe findings list", "", traits);
  const cli::parameter project = option("--project", "", "Only this project");
  const cli::parameter id = argument("id", "", "From `findings list`");
  add("import", "Read Troupe's JSON lines, Suricata's EVE or SARIF",
      "  troupe findings import eve.json --project office",
      {argument("files", "FILE", "Plain, gzip, zstd or xz; - is the standard input").repeated(1),
       option("--project", "", "Else learning.project"),
       option("--date-order", "", "Decides which day 3/5/2024 is").among({"dmy", "mdy", "ymd"}),
       flag("--again", "Also count what was imported before")},
      on_store(import_command));
  add("list", "Show findings, the most important first",
      "  troupe findings list --state open\n  troupe findings list --project office --json",
      {project, flag("--csv", "The same as --format csv").excluding({"--json", "--format"}),
       option("--state", "", "Else all that are not archived")
           .among(cli::name_list(finding_states.begin(), finding_states.end())),
       option("--group", "", "Only the near repeats with this key"),
       option("--limit", "N", "Else 20, and all in JSON or CSV").between(1),
       option("--offset", "N", "Leave out so many").between(0).or_else("0")},
      on_store(list_command))
      .formats.emplace_back("csv");
  add("show", "Show a finding with its feedback", "  troupe findings show 7", {id},
      on_store(show_command));
  add("precision", "Show learned precision and thresholds", "  troupe findings precision",
      {project}, on_store(document_command<document_kind::precision>));
  add("patterns", "Offer silences and rules from the feedback", "  troupe findings patterns",
      {project}, on_store(document_command<document_kind::patterns>));
  add("projects", "List the projects", "  troupe findings projects", {},
      on_store(projects_command));
  add("delete", "Delete a finding or a project for good",
      "  troupe findings delete 7\n  troupe findings delete --project trial",
      {option("id", "", "From `findings list`"),
       option("--project", "", "All of its findings").excluding({"id"})},
      on_store(delete_command));
  program.add(
      traits, "feedback", "Say whether a finding is right",
      "  troupe feedback 7 wrong --comment 'our own scanner'\n  troupe feedback 9 right --name "
      "meter\n  troupe feedback 7 undo",
      {id, argument("verdict", "", "right, wrong, duplicate, not-worth-it or undo"),
       option("--name", "", "The correct name of the protocol or threat"),
       option("--field", "", "A corrected field, such as field_3=length"),
       option("--comment", "", "Up to 2,000 bytes"), option("--user", "", "Else your login name")},
      on_store(feedback_command));
  program.add(traits, "insights", "Show trends, time saved and what costs the team most",
              "  troupe insights\n  troupe insights --set learning.minutes_per_finding=10",
              {project, flag("--report", "Print the latest weekly report").excluding({"--json"})},
              on_store(document_command<document_kind::insights>));
}

}  // namespace
}  // namespace troupe::learning

void troupe::learning_commands(cli::command_table& program) {
  learning::add_learning_commands(program);
}
