#include <pwd.h>
#include <unistd.h>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/enum_named.hpp>
#include <troupe/support/number_text.hpp>

#include <CLI/CLI.hpp>
#include <csignal>

#include "runtime/cli/command_line.hpp"
#include "runtime/cli/settings.hpp"
#include "runtime/modules/learning/changes.hpp"
#include "runtime/modules/learning/cli/finding_report.hpp"
#include "runtime/modules/learning/cli/local_workspace.hpp"
#include "runtime/modules/learning/documents.hpp"
#include "runtime/modules/learning/intake.hpp"

namespace troupe::learning {
namespace {

using cli::console;
using cli::exit_code;

// The arguments of all commands; only one of them runs.
struct learning_arguments {
  cli::settings_request settings;
  list_query query{.limit = 0};
  std::vector<std::string> files;
  std::string id;
  std::string action;
  finding_feedback feedback;
  bool as_json = false;
  bool as_csv = false;
  bool counts_again = false;
  bool shows_report = false;
};

struct learning_call {
  const learning_arguments& arguments;
  const workspace& team;
  console& io;
  exit_code outcome = exit_code::done;

  [[nodiscard]] std::int64_t id() const {
    return parse_number<std::int64_t>(arguments.id).value_or(0);
  }

  [[nodiscard]] std::string user() const {
    return arguments.feedback.user.empty() ? login_name() : arguments.feedback.user;
  }

  [[nodiscard]] std::string login_name() const {
    if (!io.environment["USER"].empty()) return io.environment["USER"];
    passwd entry{};
    passwd* found = nullptr;
    std::array<char, 4096> buffer{};
    getpwuid_r(getuid(), &entry, buffer.data(), buffer.size(), &found);
    return found != nullptr ? found->pw_name : fmt::format("uid-{}", getuid());
  }

  [[nodiscard]] error print(const result<std::string>& text) const {
    if (!text) return text.error();
    io.out << (text->empty() ? "The feedback shows none yet." : *text)
           << (text->ends_with('\n') ? "" : "\n");
    return {};
  }

  // A typing error must not pass for a project in which all is well.
  void note_unknown_project() const {
    const result<std::vector<project_row>> projects = team.projects(arguments.query.project);
    if (arguments.query.project.empty() || !projects || !projects->empty()) return;
    print_error(io, "the store has no such project; see `findings projects`");
  }
};

error import_one_file(learning_call& call, const std::string& path) {
  const std::string& project = call.arguments.query.project;
  import_order order{path, project.empty() ? call.team.settings.project : project,
                     call.arguments.counts_again};
  intake_counts counts;
  if (call.io.err_is_terminal) {
    order.after_batch = [&] {
      call.io.err << '\r' << counts.added + counts.repeats << " findings" << std::flush;
    };
  }
  const result<import_report> report = import_findings(call.team, order, counts);
  if (call.io.err_is_terminal) call.io.err << "\r\033[K";
  if (report || counts.added + counts.repeats > 0) {
    call.io.out << fmt::format("{}: {} new and {} repeated in the project {}\n", clean_text(path),
                               counts.added, counts.repeats, order.project);
  }
  if (!report) return {report.error().code, fmt::format("{}: {}", path, report.error().text)};
  for (const std::string& note : report->notes)
    print_error(call.io, fmt::format("{}: {}", path, note));
  if (counts.known > 0)
    call.io.out << "  " << counts.known << " imported before; --again counts them as repeats\n";
  if (report->skipped > 0)
    call.io.out << "  " << report->skipped << " skipped, which are no findings\n";
  if (report->rejected == 0) return {};
  call.io.out << "  " << report->rejected << " rejected\n";
  for (const std::string& problem : report->problems) {
    print_error(call.io, fmt::format("{}: {}", path, problem));
  }
  call.outcome = exit_code::some_rejected;
  return {};
}

error import_command(learning_call& call) {
  for (const std::string& path : call.arguments.files) {
    if (error problem = import_one_file(call, path)) return problem;
  }
  return {};
}

error list_command(learning_call& call) {
  const learning_arguments& arguments = call.arguments;
  list_query query = arguments.query;
  if (query.limit == 0) query.limit = arguments.as_json || arguments.as_csv ? UINT32_MAX : 20;
  const bool is_filtered = query.state != "all" || !query.group.empty() || query.offset > 0;
  const result<finding_page> page = views(call.team).page(query);
  if (!page) return page.error();
  call.note_unknown_project();
  if (arguments.as_json) {
    print_finding_array(*page, call.io);
  } else if (arguments.as_csv) {
    print_finding_csv(*page, call.io);
  } else if (page->findings.empty() && is_filtered) {
    call.io.out << "No findings match. Leave out --state, --group and --offset to see more.\n";
  } else if (page->findings.empty()) {
    call.io.out << "No findings. `findings import` and the key learning.enabled bring some.\n";
  } else {
    print_finding_table(*page, call.io);
  }
  return {};
}

error show_command(learning_call& call) {
  const result<finding_details> details = views(call.team).details(call.id());
  if (!details) return details.error();
  if (call.arguments.as_json) return call.print(json_text(*details));
  print_finding(*details, call.io);
  return {};
}

error projects_command(learning_call& call) {
  const result<std::vector<project_row>> projects = call.team.projects();
  if (!projects) return projects.error();
  call.io.out << (projects->empty() ? "There is no project.\n" : "findings  project\n");
  for (const project_row& project : *projects) {
    call.io.out << fmt::format(
        "{:8}  {}{}\n", project.findings, project.name,
        call.team.is_open(learning_part::findings, project.name) ? "" : " (gate closed)");
  }
  return {};
}

error delete_command(learning_call& call) {
  const std::string& project = call.arguments.query.project;
  if (project.empty() && call.id() == 0) return {errc::bad_config, "name an id, or a --project"};
  const error problem = delete_findings(call.team, project, call.id(), clean_text(call.user()));
  return problem ? problem : call.print("Deleted, with the feedback.");
}

template <document_kind Kind>
error document_command(learning_call& call) {
  const learning_arguments& arguments = call.arguments;
  call.note_unknown_project();
  views reader(call.team);
  if (arguments.shows_report) return call.print(reader.latest_reports(arguments.query.project));
  error problem = call.print(reader.document(Kind, arguments.query.project, arguments.as_json));
  if (!problem && !arguments.as_json && Kind == document_kind::insights) {
    call.io.out << "\nSee also `findings precision` and `findings patterns`.\n";
  }
  return problem;
}

error feedback_command(learning_call& call) {
  finding_feedback feedback = call.arguments.feedback;
  feedback.finding_id = call.id();
  feedback.user = call.user();
  std::string action = call.arguments.action;
  std::ranges::replace(action, '-', '_');
  if (const std::optional<verdict> value = enum_named(action, verdicts)) {
    feedback.verdict = static_cast<feedback_verdict>(*value);
    if (error problem = store_feedback(call.team, feedback, call.login_name())) return problem;
  } else if (action == "undo") {
    const result<bool> removed =
        remove_feedback(call.team, call.id(), feedback.user, call.login_name());
    if (!removed) return removed.error();
    action = *removed ? "taken back" : "nothing to take back";
  } else {
    return {errc::bad_config, "a verdict is right, wrong, duplicate, not-worth-it or undo"};
  }
  return call.print(
      fmt::format("Finding {}, {}: {}", call.id(), clean_text(feedback.user), action));
}

using learning_action = error (*)(learning_call&);

exit_code run_learning_action(learning_action action, const learning_arguments& arguments,
                              console& io) {
  // Each change is a transaction, so these signals may end the process at any point.
  sigset_t termination;
  sigemptyset(&termination);
  sigaddset(&termination, SIGINT);
  sigaddset(&termination, SIGTERM);
  pthread_sigmask(SIG_UNBLOCK, &termination, nullptr);
  const auto fail = [&io](const error& problem) {
    print_error(io, problem.text);
    return problem.code == errc::bad_config ? exit_code::usage : exit_code::bad_input;
  };
  const result<loaded_options> settings = load_settings(arguments.settings, io);
  const result<workspace> team =
      settings ? local_workspace(settings->values, io.modules) : settings.error();
  if (!team) return fail(team.error());
  learning_call call{arguments, *team, io};
  const error problem = action(call);
  return problem ? fail(problem) : call.outcome;
}

struct learning_command_builder {
  cli::command_table& commands;
  std::shared_ptr<learning_arguments> arguments = std::make_shared<learning_arguments>();

  CLI::App& add(CLI::App& parent, const char* name, const char* description, const char* examples,
                learning_action action) {
    CLI::App& command = *parent.add_subcommand(name, description);
    command.footer(fmt::format(
        "Examples:\n{}\n\nIt works on the store and needs no node. `troupe help learning` is the "
        "guide.\nExit codes: 0 done, {}2 usage or configuration, 3 failed.",
        examples, action == import_command ? "1 some rejected, " : ""));
    add_settings_options(command, arguments->settings);
    command.callback([action, shared = arguments, &chosen = commands.chosen] {
      chosen = [action, shared](console& io) { return run_learning_action(action, *shared, io); };
    });
    return command;
  }

  CLI::App& add_view(CLI::App& parent, const char* name, const char* description,
                     const char* examples, learning_action action) {
    CLI::App& command = add(parent, name, description, examples, action);
    command.add_option("--project", arguments->query.project, "Only this project");
    command.add_flag("--json", arguments->as_json, "Print JSON");
    return command;
  }

  void add_findings() {
    CLI::App& parent =
        *commands.program.add_subcommand("findings", "Keep findings, and list them by rank");
    parent.require_subcommand(1);
    parent.footer(
        "Examples:\n  troupe findings import eve.json --project office\n  troupe findings list");
    list_query& query = arguments->query;
    CLI::App& importer = add(parent, "import", "Read Troupe's JSON lines, Suricata's EVE or SARIF",
                             "  troupe findings import eve.json --project office", import_command);
    importer.add_option("files", arguments->files, "Plain or gzip; - is the standard input")
        ->required();
    importer.add_option("--project", query.project, "Else learning.project");
    importer.add_flag("--again", arguments->counts_again, "Also count what was imported before");

    CLI::App& list = add_view(
        parent, "list", "Show findings, the most important first",
        "  troupe findings list --state open\n  troupe findings list --project office --json",
        list_command);
    list.add_flag("--csv", arguments->as_csv, "Print CSV")->excludes("--json");
    list.add_option("--state", query.state, "Else all that are not archived")
        ->check(
            CLI::IsMember(std::vector<std::string>(finding_states.begin(), finding_states.end())));
    list.add_option("--group", query.group, "Only the near repeats with this key");
    list.add_option("--limit", query.limit, "Else 20, and all in JSON or CSV")
        ->check(CLI::Range(1, INT32_MAX).description(""));
    list.add_option("--offset", query.offset, "Leave out so many")
        ->check(CLI::Range(0, INT32_MAX).description(""));

    CLI::App& show = add(parent, "show", "Show a finding with its feedback",
                         "  troupe findings show 7", show_command);
    show.add_option("id", arguments->id, "From `findings list`")->required();
    show.add_flag("--json", arguments->as_json, "Print JSON");
    add_view(parent, "precision", "Show learned precision and thresholds",
             "  troupe findings precision", document_command<document_kind::precision>);
    add_view(parent, "patterns", "Offer silences and rules from the feedback",
             "  troupe findings patterns", document_command<document_kind::patterns>);
    add(parent, "projects", "List the projects", "  troupe findings projects", projects_command);
    CLI::App& remover =
        add(parent, "delete", "Delete a finding or a project for good",
            "  troupe findings delete 7\n  troupe findings delete --project trial", delete_command);
    remover.add_option("id", arguments->id, "From `findings list`");
    remover.add_option("--project", query.project, "All of its findings")->excludes("id");
  }

  void add_feedback() {
    CLI::App& command = add(commands.program, "feedback", "Say whether a finding is right",
                            "  troupe feedback 7 wrong --comment 'our own scanner'\n"
                            "  troupe feedback 9 right --name meter\n  troupe feedback 7 undo",
                            feedback_command);
    finding_feedback& feedback = arguments->feedback;
    command.add_option("id", arguments->id, "From `findings list`")->required();
    command
        .add_option("verdict", arguments->action, "right, wrong, duplicate, not-worth-it or undo")
        ->required();
    command.add_option("--name", feedback.corrected_name,
                       "The correct name of the protocol or threat");
    command.add_option("--field", feedback.corrected_field,
                       "A corrected field, such as field_3=length");
    command.add_option("--comment", feedback.comment, "Up to 2,000 bytes");
    command.add_option("--user", feedback.user, "Else your login name");
  }

  void add_insights() {
    add_view(commands.program, "insights", "Show trends, time saved and what costs the team most",
             "  troupe insights\n  troupe insights --set learning.minutes_per_finding=10",
             document_command<document_kind::insights>)
        .add_flag("--report", arguments->shows_report, "Print the latest weekly report")
        ->excludes("--json");
  }
};

}  // namespace
}  // namespace troupe::learning

void troupe::learning_commands(cli::command_table& program) {
  learning::learning_command_builder builder{program};
  builder.add_findings();
  builder.add_feedback();
  builder.add_insights();
}
