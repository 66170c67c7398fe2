#include <troupe/store.hpp>

#include "runtime/cli/command_line.hpp"
#include "runtime/store/audit_log.hpp"
#include "runtime/store/maintenance.hpp"
#include "runtime/store/shared_state.hpp"

namespace troupe::cli {
namespace {

using store_action = result<exit_code> (*)(const durable_store&, invocation&, console&);

command_action with_store(store_action action) {
  return [action](invocation& call, console& io) {
    call.fail_with(exit_code::usage);
    const result<exit_code> outcome = action(durable_store(call.settings().store), call, io);
    if (outcome) return *outcome;
    const errc code = outcome.error().code;
    call.facts() = nullptr;
    if (code == errc::cancelled) call.fail_with(exit_code::too_late);
    if (code == errc::unavailable) call.fail_with(exit_code::bad_input);
    throw command_failure(outcome.error());
  };
}

// A log that was deleted, or is looked for in the wrong place, must not pass as an empty one.
error check_tables(const durable_store& source) {
  const auto version = source.schema_version();
  if (!version) return version.error();
  if (*version >= store::latest_schema) return {};
  const auto& settings = source.implementation()->settings;
  return {errc::unavailable,
          (settings.postgresql.empty() ? settings.file : settings.postgresql) +
              " has no audit log: nothing was recorded yet, it was deleted, or "
              "the nodes use another store (see --config)" +
              (settings.postgresql.empty() ? store::hint_at_other_stores(settings.file) : "")};
}

result<exit_code> verify_log(const durable_store& source, invocation& call, console& /*io*/) {
  if (auto problem = check_tables(source)) return problem;
  const auto verdict = source.verify_audit(call.value("--known-hash"));
  if (!verdict) return verdict.error();
  call.facts() = {{"intact", verdict->problem.empty()},
                  {"problem", verdict->problem},
                  {"records", verdict->records},
                  {"last_hash", verdict->last_hash}};
  if (!verdict->problem.empty()) {
    call.text() << "The audit log was tampered with: " << clean_text(verdict->problem) << ".\n";
    return exit_code::differs;
  }
  call.text() << "The audit log is intact. Records: " << verdict->records << '\n';
  if (verdict->records > 0)
    call.text() << "Keep this elsewhere, for the next time: --known-hash " << verdict->last_hash
                << '\n';
  return exit_code::done;
}

result<exit_code> show_log(const durable_store& source, invocation& /*call*/, console& io) {
  if (auto problem = check_tables(source)) return problem;
  for (std::uint64_t last = 0;;) {
    const auto page = source.audit_records(last);
    if (!page) return page.error();
    for (const auto& record : *page) {
      const nlohmann::ordered_json line{{"sequence", record.sequence},
                                        {"time_ms", record.time_ms},
                                        {"user", record.entry.user},
                                        {"action", record.entry.action},
                                        {"detail", record.entry.detail}};
      io.out << json_line(line);
    }
    if (page->empty() || page->back().sequence <= last) return exit_code::done;
    last = page->back().sequence;
  }
}

result<exit_code> migrate_tables(const durable_store& target, invocation& call, console& io) {
  const auto version = call.number<std::uint32_t>("--to");
  const auto before = target.schema_version();
  if (!before) return before.error();
  if (version < *before && !call.has("--delete-data")) {
    return error{
        errc::bad_input,
        "a downgrade deletes tables with their content; stop the nodes and add --delete-data"};
  }
  if (const auto after = target.migrate(version); !after) return after.error();
  call.text() << "The tables had version " << *before << ", and have version " << version << ".\n";
  call.facts() = {{"before", *before}, {"after", version}};
  if (version < store::latest_schema) return exit_code::done;
  const auto modules = store::tables_of(declarations_of(io.modules));
  auto patient = target.implementation()->settings;
  patient.timeout = std::chrono::hours(1);
  const auto found = durable_store(patient).implementation()->pool.query(
      [&](store::sql_connection& connection) { return store::upgrade(connection, modules); });
  if (!found) return found.error();
  for (std::size_t index = 0; index < modules.size(); ++index) {
    const auto& [name, migrations, tables] = modules[index];
    const auto after = std::max(found->at(index), std::ssize(migrations));
    call.facts()["modules"][name] = {{"before", found->at(index)}, {"after", after}};
    call.text() << "Those of the module " << name << " had version " << found->at(index)
                << ", and have version " << after << ".\n";
  }
  return exit_code::done;
}

// It names the table every two seconds, and ends the work after a signal.
store::table_progress progress_on(console& io) {
  return [&io, shown = std::chrono::steady_clock::now()](const std::string& table) mutable {
    if (const auto signal = io.poll_signal())
      throw store::sql_error(errc::cancelled, "ended by " + *signal + "; nothing was changed");
    const auto now = std::chrono::steady_clock::now();
    if (now - shown < std::chrono::seconds(2)) return;
    shown = now;
    io.err << "working on " << clean_text(table) << '\n' << std::flush;
  };
}

// A user who may only read can check and back up, too.
void record_or_warn(const durable_store& source, console& io,
                    const std::function<void(store::sql_connection&)>& record) {
  const store_section& settings = source.implementation()->settings;
  if (const error problem = store::database_as_it_is(settings, std::chrono::minutes(1)).run(record))
    print_error(io, "the time of this command is not recorded in the store: " + problem.text);
}

// The tables only name these files.
void report_outside_files(const store::backup_summary& backup, invocation& call) {
  constexpr std::array<std::pair<const char*, const char*>, 2> outside{
      {{"model_versions",
        "the files in models.folder, of which it has only the listings (see `models list`)"},
       {"rollout_plans",
        "the versions in rollouts.code_folders, and the files of first versions"}}};
  for (const auto& [table, files] : outside) {
    if (!backup.rows_by_table.contains(table) || backup.rows_by_table.at(table) == 0) continue;
    call.facts()["lacks"].push_back(files);
    call.text() << "The backup lacks " << files << ".\n";
  }
}

result<exit_code> report_backup(const result<store::backup_summary>& backup,
                                const std::string& event, invocation& call) {
  if (!backup) {
    const errc code = backup.error().code;
    return error{code == errc::cancelled || code == errc::bad_config ? code : errc::unavailable,
                 backup.error().text};
  }
  std::uint64_t tables = 0;
  std::uint64_t rows = 0;
  for (const auto& [table, count] : backup->rows_by_table) {
    if (backup->skipped.contains(table)) continue;
    ++tables;
    rows += count;
  }
  call.facts() = {{"tables", tables},
                  {"rows", rows},
                  {"time_ms", backup->time_ms},
                  {"skipped", backup->skipped}};
  call.text() << clean_text(event) << ": " << tables << " tables with " << rows << " rows, as of "
              << time_text(backup->time_ms) << " UTC.\n";
  report_outside_files(*backup, call);
  if (!backup->skipped.empty())
    call.text() << "Left out, and declared by no module of this program:\n";
  for (const auto& [table, reason] : backup->skipped)
    call.text() << "  " << clean_text(table) << ": " << clean_text(reason) << '\n';
  return exit_code::done;
}

// A module may also declare tables for which it has no migrations.
store::table_set tables_of_program(const console& io) {
  store::table_set tables = store::declared_tables({});
  for (const module_declaration* module : declarations_of(io.modules))
    tables.insert(module->tables.begin(), module->tables.end());
  return tables;
}

result<exit_code> check_store(const durable_store& source, invocation& call, console& io) {
  if (const std::string backup = call.value("--backup"); !backup.empty())
    return report_backup(store::inspect_backup(backup), backup + " is intact", call);
  auto tables = store::database_to_read(source.implementation()->settings, store::maintenance_time);
  const error missing = store::require_store(source);
  auto problems =
      missing ? missing
              : store::check_integrity(tables, store::tables_of(declarations_of(io.modules)),
                                       std::nullopt, progress_on(io));
  if (!problems && !store::is_damaged_file(problems.error())) return problems.error();
  if (!problems) problems = std::vector{problems.error().text};
  if (!missing) {
    record_or_warn(source, io, [&](store::sql_connection& connection) {
      record_maintenance(connection, "check", database_time_ms(connection), *problems);
    });
  }
  call.facts() = {{"intact", problems->empty()}, {"problems", *problems}};
  if (problems->empty()) {
    call.text()
        << "The store is intact: tables, indexes, foreign keys, leases and the audit log.\n";
    return exit_code::done;
  }
  call.text() << "The store is damaged. Fix these, or restore a backup:\n";
  for (const std::string& problem : *problems) call.text() << "  " << clean_text(problem) << '\n';
  return exit_code::differs;
}

result<exit_code> back_up_store(const durable_store& source, invocation& call, console& io) {
  const std::string file = call.value("file");
  const auto backup = store::back_up(source, file, tables_of_program(io), progress_on(io));
  if (backup) {
    record_or_warn(source, io, [&](store::sql_connection& connection) {
      record_maintenance(connection, "backup", backup->time_ms);
    });
  }
  return report_backup(backup, "Wrote " + file, call);
}

void report_history(const durable_store& target, const restore_outcome& carried, invocation& call,
                    console& io) {
  call.facts()["notes"] = carried.notes;
  for (const std::string& note : carried.notes) call.text() << clean_text(note) << '\n';
  // A program without the registry may have replaced its tables. The other cases have a warning.
  if (!carried.warnings.empty() || call.has("--all-tables"))
    call.text() << "Repeat the revocations of keys since then.\n";
  for (const std::string& warning : carried.warnings) print_error(io, warning);
  auto tables = store::database_as_it_is(target.settings(), store::maintenance_time);
  const result<audit_verdict> verdict = store::verify_audit(tables, {});
  if (!verdict) return print_error(io, "the audit log was not verified: " + verdict.error().text);
  if (verdict->problem.empty()) return;
  print_error(io, "the audit log does not verify: " + verdict->problem +
                      "; a restore into an empty database has only the log of the backup");
}

result<exit_code> restore_store(const durable_store& target, invocation& call, console& io) {
  const std::string file = call.value("file");
  const std::string user =
      io.environment.contains("USER") ? io.environment["USER"].substr(0, 256) : "command";
  const store::table_set declared = tables_of_program(io);
  const auto backup = store::restore(target, file,
                                     {.modules = store::tables_of(declarations_of(io.modules)),
                                      .declared = declared,
                                      .replaces_all_tables = call.has("--all-tables"),
                                      .progress = progress_on(io),
                                      .settings = call.settings(),
                                      .declarations = declarations_of(io.modules),
                                      .user = clean_text(user)});
  auto outcome = report_backup(backup, "Restored " + file, call);
  if (!backup) return outcome;
  if (!backup->skipped.empty()) {
    call.text()
        << "They may belong to other programs. --all-tables replaces undeclared tables too, "
           "and in SQLite drops those that the backup lacks.\n";
  }
  for (const auto& [table, rows] : backup->rows_by_table) {
    if (rows > 0 && !declared.contains(table) && !backup->skipped.contains(table) &&
        table != "sqlite_sequence")
      call.text() << "Filled the undeclared table " << clean_text(table) << ".\n";
  }
  report_history(target, backup->carried, call, io);
  return outcome;
}

void add_audit_command(command_table& program) {
  const std::string notes =
      "Exit codes: 0 done, 1 the log was tampered with, 2 usage or configuration, 3 no log there.";
  const command_adder add = program.family("audit", "The audit log of commands and settings",
                                           "  troupe audit show\n  troupe audit verify", notes,
                                           {.notes = notes, .reads_settings = true});
  add("verify", "Find any edit, deletion or reordering",
      "  troupe audit verify --set store.postgresql=postgresql://troupe@db/troupe",
      {option("--known-hash", "HASH", "from an earlier run; it shows a log that was written anew")},
      with_store(verify_log));
  add("show", "Print each record as a line of JSON", "  troupe audit show", {},
      with_store(show_log))
      .formats = {"jsonl"};
}

void add_store_command(command_table& program) {
  const std::string notes =
      "Nodes upgrade the tables themselves if their user may.\n\n"
      "Exit codes: 0 done, 1 the store is damaged, 2 usage or configuration, 3 the store or the "
      "file\ncannot be used, 4 interrupted.";
  const command_adder add =
      program.family("store", "The database of a node or a cluster",
                     "  troupe store check\n  troupe store backup monday.backup", notes,
                     {.notes = notes, .reads_settings = true});
  add("check", "Look for damage in all tables, also while nodes run", "  troupe store check",
      {option("--backup", "FILE", "check this backup instead")}, with_store(check_store));
  add("backup", "Write all readable tables to a file, also while nodes run",
      "  troupe store backup monday.backup",
      {argument("file", "FILE", "a new file, or an earlier backup")}, with_store(back_up_store));
  add("restore", "Replace this program's tables by a backup; stop the nodes first",
      "  troupe store restore monday.backup",
      {argument("file", "FILE", "a backup of either engine"),
       flag("--all-tables",
            "also replace undeclared tables that have rows, even those of other programs")},
      with_store(restore_store));
  add("migrate", "Upgrade or downgrade its tables", "  troupe store migrate --config troupe.yaml",
      {option("--to", "N", "the version").between(0U).or_else(std::to_string(store::latest_schema)),
       flag("--delete-data", "allow a downgrade")},
      with_store(migrate_tables));
}

}  // namespace
}  // namespace troupe::cli

void troupe::store_commands(cli::command_table& program) {
  if (program.find("store") != nullptr) return;  // Those of the cluster have brought them.
  cli::add_audit_command(program);
  cli::add_store_command(program);
}
