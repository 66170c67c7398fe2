#include <troupe/store.hpp>
#include <troupe/support/clean_text.hpp>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>
#include <ostream>

#include "runtime/cli/command_line.hpp"
#include "runtime/cli/remote_command.hpp"
#include "runtime/cli/settings.hpp"
#include "runtime/drivers/store/audit_log.hpp"
#include "runtime/drivers/store/maintenance.hpp"
#include "runtime/drivers/store/shared_state.hpp"

namespace troupe::cli {
namespace {

using store_action = std::function<result<exit_code>(const durable_store&, console&)>;
using settings_action = std::function<result<exit_code>(const options&, console&)>;

exit_code run_on_store(const settings_request& request, const settings_action& action,
                       console& io) try {
  const auto settings = load_settings(request, io);
  const auto outcome = settings ? action(settings->values, io) : settings.error();
  if (outcome) return *outcome;
  print_error(io, outcome.error().text);
  if (outcome.error().code == errc::cancelled) return exit_code::too_late;
  return outcome.error().code == errc::unavailable ? exit_code::bad_input : exit_code::usage;
} catch (const std::runtime_error& failure) {
  print_error(io, failure.what());
  return exit_code::usage;
}

CLI::App& add_settings_action(CLI::App& parent, const char* name, const char* description,
                              chosen_command& chosen, const settings_action& action) {
  const auto request = std::make_shared<settings_request>();
  auto& command = *parent.add_subcommand(name, description);
  add_settings_options(command, *request);
  command.callback([request, action, &chosen] {
    chosen = [request, action](console& io) { return run_on_store(*request, action, io); };
  });
  return command;
}

CLI::App& add_store_action(CLI::App& parent, const char* name, const char* description,
                           chosen_command& chosen, const store_action& action) {
  return add_settings_action(parent, name, description, chosen,
                             [action](const options& settings, console& io) {
                               return action(durable_store(settings.store), io);
                             });
}

// A log that was deleted, or is looked for in the wrong place, must not pass as an empty one.
error check_tables(const durable_store& source) {
  const auto version = source.schema_version();
  if (!version) return version.error();
  if (*version >= store::latest_schema) return {};
  const auto& settings = source.implementation()->settings;
  return {errc::unavailable, (settings.postgresql.empty() ? settings.file : settings.postgresql) +
                                 " has no audit log: nothing was recorded yet, it was deleted, or "
                                 "the nodes use another store (see --config)"};
}

result<exit_code> verify_log(const durable_store& source, const std::string& known_hash,
                             console& io) {
  if (auto problem = check_tables(source)) return problem;
  const auto verdict = source.verify_audit(known_hash);
  if (!verdict) return verdict.error();
  if (!verdict->problem.empty()) {
    io.out << "The audit log was tampered with: " << clean_text(verdict->problem) << ".\n";
    return exit_code::differs;
  }
  io.out << "The audit log is intact. Records: " << verdict->records << '\n';
  if (verdict->records > 0)
    io.out << "Keep this elsewhere, for the next time: --known-hash " << verdict->last_hash << '\n';
  return exit_code::done;
}

result<exit_code> show_log(const durable_store& source, console& io) {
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
      io.out << line.dump(-1, ' ', true, nlohmann::json::error_handler_t::replace) << '\n';
    }
    if (page->empty() || page->back().sequence <= last) return exit_code::done;
    last = page->back().sequence;
  }
}

struct migration_request {
  std::uint32_t version = store::latest_schema;
  bool may_delete = false;
};

result<exit_code> migrate_tables(const durable_store& target, const migration_request& request,
                                 console& io) {
  const auto before = target.schema_version();
  if (!before) return before.error();
  if (request.version < *before && !request.may_delete) {
    return error{
        errc::bad_input,
        "a downgrade deletes tables with their content; stop the nodes and add --delete-data"};
  }
  if (const auto after = target.migrate(request.version); !after) return after.error();
  io.out << "The tables had version " << *before << ", and have version " << request.version
         << ".\n";
  if (request.version < store::latest_schema) return exit_code::done;
  const auto modules = store::tables_of(declarations_of(io.modules));
  auto patient = target.implementation()->settings;
  patient.timeout = std::chrono::hours(1);
  const auto found = durable_store(patient).implementation()->pool.query(
      [&](store::sql_connection& connection) { return store::upgrade(connection, modules); });
  if (!found) return found.error();
  for (std::size_t index = 0; index < modules.size(); ++index) {
    const auto& [name, migrations, tables] = modules[index];
    io.out << "Those of the module " << name << " had version " << found->at(index)
           << ", and have version " << std::max(found->at(index), std::ssize(migrations)) << ".\n";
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

result<exit_code> report_backup(const result<store::backup_summary>& backup,
                                const std::string& event, console& io) {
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
  io.out << clean_text(event) << ": " << tables << " tables with " << rows << " rows, as of "
         << time_text(backup->time_ms) << " UTC.\n";
  if (!backup->skipped.empty()) io.out << "Left out, and declared by no module of this program:\n";
  for (const auto& [table, reason] : backup->skipped)
    io.out << "  " << clean_text(table) << ": " << clean_text(reason) << '\n';
  return exit_code::done;
}

// A module may also declare tables for which it has no migrations.
store::table_set tables_of_program(const console& io) {
  store::table_set tables = store::declared_tables({});
  for (const module_declaration* module : declarations_of(io.modules))
    tables.insert(module->tables.begin(), module->tables.end());
  return tables;
}

result<exit_code> check_store(const durable_store& source, const std::string& backup, console& io) {
  if (!backup.empty())
    return report_backup(store::inspect_backup(backup), backup + " is intact", io);
  auto tables =
      store::database_to_read(source.implementation()->settings, store::maintenance_time);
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
  if (problems->empty()) {
    io.out << "The store is intact: tables, indexes, foreign keys, leases and the audit log.\n";
    return exit_code::done;
  }
  io.out << "The store is damaged. Mend these, or restore a backup:\n";
  for (const std::string& problem : *problems) io.out << "  " << clean_text(problem) << '\n';
  return exit_code::differs;
}

result<exit_code> back_up_store(const durable_store& source, const std::string& file, console& io) {
  const auto backup = store::back_up(source, file, tables_of_program(io), progress_on(io));
  if (backup) {
    record_or_warn(source, io, [&](store::sql_connection& connection) {
      record_maintenance(connection, "backup", backup->time_ms);
    });
  }
  return report_backup(backup, "Wrote " + file, io);
}

void report_history(const durable_store& target, const restore_outcome& carried, console& io) {
  for (const std::string& note : carried.notes) io.out << clean_text(note) << '\n';
  io.out << "Repeat the revocations of keys since then.\n";
  for (const std::string& warning : carried.warnings) print_error(io, warning);
  auto tables = store::database_as_it_is(target.settings(), store::maintenance_time);
  const result<audit_verdict> verdict = store::verify_audit(tables, {});
  if (!verdict) return print_error(io, "the audit log was not verified: " + verdict.error().text);
  if (verdict->problem.empty()) return;
  print_error(io, "the audit log does not verify: " + verdict->problem +
                      "; a restore into an empty database has only the log of the backup");
}

result<exit_code> restore_store(const options& settings, const std::string& file,
                                bool replaces_all_tables, console& io) {
  const durable_store target(settings.store);
  const std::string user =
      io.environment.contains("USER") ? io.environment["USER"].substr(0, 256) : "command";
  const store::table_set declared = tables_of_program(io);
  const auto backup = store::restore(target, file,
                                     {.modules = store::tables_of(declarations_of(io.modules)),
                                      .declared = declared,
                                      .replaces_all_tables = replaces_all_tables,
                                      .progress = progress_on(io),
                                      .settings = settings,
                                      .declarations = declarations_of(io.modules),
                                      .user = clean_text(user)});
  auto outcome = report_backup(backup, "Restored " + file, io);
  if (!backup) return outcome;
  if (!backup->skipped.empty()) {
    io.out << "They may belong to other programs. --all-tables replaces undeclared tables too, "
              "and in SQLite drops those that the backup lacks.\n";
  }
  for (const auto& [table, rows] : backup->rows_by_table) {
    if (rows > 0 && !declared.contains(table) && !backup->skipped.contains(table) &&
        table != "sqlite_sequence")
      io.out << "Filled the undeclared table " << clean_text(table) << ".\n";
  }
  report_history(target, backup->carried, io);
  return outcome;
}

void add_maintenance_commands(CLI::App& parent, chosen_command& chosen) {
  const auto file = std::make_shared<std::string>();
  const auto add = [&](const char* name, const char* description, decltype(&check_store) action) {
    return &add_store_action(parent, name, description, chosen,
                             [file, action](const durable_store& target, console& io) {
                               return action(target, *file, io);
                             });
  };
  add("check", "Look for damage in all tables, also while nodes run", check_store)
      ->add_option("--backup", *file, "check this backup instead")
      ->type_name("FILE");
  add("backup", "Write all readable tables to a file, also while nodes run", back_up_store)
      ->add_option("file", *file, "a new file, or an earlier backup")
      ->required();
  const auto replaces_all_tables = std::make_shared<bool>(false);
  auto& restore = add_settings_action(
      parent, "restore", "Replace this program's tables by a backup; stop the nodes first", chosen,
      [file, replaces_all_tables](const options& settings, console& io) {
        return restore_store(settings, *file, *replaces_all_tables, io);
      });
  restore.add_option("file", *file, "a backup of either engine")->required();
  restore.add_flag("--all-tables", *replaces_all_tables,
                   "also replace undeclared tables that have rows, even those of other programs");
}

void add_audit_command(CLI::App& program, chosen_command& chosen) {
  auto& parent = *program.add_subcommand("audit", "The log of orders and settings in the store");
  parent.require_subcommand(1);
  parent.footer(
      "Examples:\n  troupe audit show\n  troupe audit verify --set "
      "store.postgresql=postgresql://troupe@db/troupe\n\n"
      "Exit codes: 0 done, 1 the log was tampered with, 2 usage or configuration, 3 no log there.");
  const auto known_hash = std::make_shared<std::string>();
  add_store_action(parent, "verify", "Find any edit, deletion or reordering", chosen,
                   [known_hash](const durable_store& source, console& io) {
                     return verify_log(source, *known_hash, io);
                   })
      .add_option("--known-hash", *known_hash,
                  "from an earlier run; it shows a log that was written anew")
      ->type_name("HASH");
  add_store_action(parent, "show", "Print each record as a line of JSON", chosen, show_log);
}

void add_store_command(CLI::App& program, chosen_command& chosen) {
  auto& parent = *program.add_subcommand("store", "The database of a node or a cluster");
  parent.require_subcommand(1);
  parent.footer(
      "Examples:\n  troupe store check\n  troupe store backup monday.backup\n"
      "  troupe store restore monday.backup\n  troupe store migrate --config troupe.yaml\n\n"
      "Nodes upgrade the tables themselves if their user may.\n\n"
      "Exit codes: 0 done, 1 the store is damaged, 2 usage or configuration, 3 the store or the "
      "file\n"
      "cannot be used, 4 interrupted.");
  add_maintenance_commands(parent, chosen);
  const auto request = std::make_shared<migration_request>();
  auto& command = add_store_action(parent, "migrate", "Upgrade or downgrade its tables", chosen,
                                   [request](const durable_store& target, console& io) {
                                     return migrate_tables(target, *request, io);
                                   });
  command.add_option("--to", request->version, "the version")->capture_default_str();
  command.add_flag("--delete-data", request->may_delete, "allow a downgrade");
}

}  // namespace
}  // namespace troupe::cli

void troupe::store_commands(cli::command_table& program) {
  cli::add_audit_command(program.program, program.chosen);
  cli::add_store_command(program.program, program.chosen);
}
