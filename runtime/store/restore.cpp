// `inspect_backup` and `restore` of maintenance.hpp.

#include <troupe/support/text.hpp>

#include <fmt/core.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "runtime/store/audit_log.hpp"
#include "runtime/store/backup_file.hpp"
#include "runtime/store/maintenance.hpp"
#include "runtime/store/presence.hpp"
#include "runtime/store/restore_history.hpp"
#include "runtime/store/restore_rows.hpp"
#include "runtime/store/shared_state.hpp"

namespace troupe::store {
namespace {

backup_summary summarize(std::istream& input) {
  backup_summary out;
  std::size_t columns = 0;
  std::string table;
  read_backup(input, [&](const backup_record& record) {
    const std::vector<backup_field>& fields = record.fields;
    if (record.kind == record_kind::head && fields.size() == 3) {
      out.time_ms = number_in<std::int64_t>(fields[0]);
      out.identity = fields[1].bytes;
      out.version = number_in<std::uint32_t>(fields[2]);
    } else if (record.kind == record_kind::module && fields.size() == 2) {
      out.modules[fields[0].bytes] = number_in<std::uint32_t>(fields[1]);
    } else if (record.kind == record_kind::schema && fields.size() == 1) {
      out.sqlite_schema.push_back(fields[0].bytes);
    } else if (record.kind == record_kind::table && !fields.empty()) {
      columns = fields.size() - 1;
      table = fields[0].bytes;
      out.rows_by_table[table] = 0;
    } else {
      require_valid(record.kind == record_kind::row && !out.rows_by_table.empty() &&
                    fields.size() == columns);
      ++out.rows_by_table[table];
    }
  });
  require_valid(out.version > 0 && out.time_ms >= 0);
  return out;
}

// A restore reads the file twice, and changes nothing before it has seen the end.
result<backup_summary> open_backup(const std::string& file, std::ifstream& input) try {
  std::error_code unreadable;
  if (std::filesystem::is_regular_file(file, unreadable)) input.open(file, std::ios::binary);
  if (!input.is_open()) throw sql_error(errc::bad_input, "this is no file that can be read");
  return summarize(input);
} catch (const sql_error& failure) {
  return error{failure.code, fmt::format("{}: {}", file, failure.what())};
}

// Migrations only go forward, so tables that are newer than the backup's or incomplete are made anew.
void set_module_version(sql_connection& connection, const module_tables& module,
                        std::int64_t current, std::int64_t wanted) {
  const bool is_incomplete =
      current == std::ssize(module.migrations) &&
      !std::ranges::all_of(module.tables, std::bind_front(has_table, std::ref(connection)));
  if (current > wanted || is_incomplete) {
    for (const std::string& table : module.tables)
      connection.execute_script(fmt::format("DROP TABLE IF EXISTS {} CASCADE", quoted_name(table)));
    connection.execute("DELETE FROM troupe_module_migrations WHERE module = $1", {module.name});
    current = 0;
  }
  while (current < wanted) apply_step(connection, module, ++current);
}

void migrate_to_backup(sql_connection& connection, const backup_summary& backup,
                       std::span<const module_tables> modules) {
  if (!uses_sqlite(connection) &&
      !std::ranges::all_of(foundation_tables, std::bind_front(has_table, std::ref(connection)))) {
    connection.execute_script(
        fmt::format("DROP TABLE IF EXISTS {}; DROP FUNCTION IF EXISTS troupe_fence, troupe_now",
                    join(foundation_tables, ", ")));
  }
  set_version(connection, backup.version);
  module_versions current = read_module_versions(connection);
  module_versions wanted = backup.modules;
  for (const module_tables& module : modules) {
    const std::int64_t known = std::ssize(module.migrations);
    if (std::max(current[module.name], wanted[module.name]) > known) continue;
    set_module_version(connection, module, current[module.name], wanted[module.name]);
    current[module.name] = wanted[module.name];
  }
  for (const auto& [name, version] : current) wanted.try_emplace(name, 0);
  for (const auto& [name, version] : wanted) {
    if (current[name] == version) continue;
    throw sql_error(
        errc::bad_input,
        fmt::format("the tables of the module '{}' have version {} in the backup and {} "
                    "in the database; restore with a program that has their migrations",
                    name, version, current[name]));
  }
}

// Pages that were split may still have copies of erased rows. The log goes when the connection is closed.
void scrub_file(sql_connection& connection, restore_outcome& outcome) try {
  connection.execute_script("VACUUM");
} catch (const sql_error& failure) {
  outcome.warnings.push_back(
      concat({"free space of the file may have erased rows; run VACUUM on it: ", failure.what()}));
}

// Returns an empty text if the audit log verifies or is not there.
std::string damage_of_log(database& tables) {
  const result<bool> has_log = tables.query(
      [](sql_connection& connection) { return has_table(connection, "troupe_audit"); });
  if (has_log && !*has_log) return {};
  const result<audit_verdict> verdict = verify_audit(tables, {});
  return verdict ? verdict->problem : "it could not be read";
}

void replace_content(sql_connection& connection, std::istream& input, backup_summary& backup,
                     const restore_request& request, const std::string& log_damage) {
  if (uses_sqlite(connection)) connection.execute_script("PRAGMA foreign_keys = OFF");
  begin_alone(connection);
  const bool has_leases = has_table(connection, "troupe_leases");
  const bool is_same_store =
      has_leases && has_table(connection, "troupe_identity") &&
      !connection.execute("SELECT 1 FROM troupe_identity WHERE id = $1", {backup.identity}).empty();
  if (has_leases)
    connection.execute_script("CREATE TEMP TABLE troupe_kept AS SELECT * FROM troupe_leases");
  restore_history history(connection, request);
  restore_scope scope(connection, request, backup);
  if (uses_sqlite(connection)) scope.replace_sqlite_schema();
  if (!uses_sqlite(connection) || backup.sqlite_schema.empty())
    migrate_to_backup(connection, backup, request.modules);
  restore_rows(connection, scope, input, request.progress);
  // The numbers that a lost store has given out since are unknown. No lease keeps changing its owner
  // faster than once in a millisecond; the 1,000 allow for a burst. For a key it is once in a second, because the
  // positions of its sends have only 32 bits for that number.
  // A restore copies the identity, so it counts only for leases that are not behind the backup.
  const char* if_behind = R"( WHERE name NOT IN (
      SELECT name FROM troupe_kept k JOIN troupe_leases l USING (name) WHERE k.fencing >= l.fencing))";
  const std::int64_t age_ms = database_time_ms(connection) - backup.time_ms;
  connection.execute(concat({R"(UPDATE troupe_leases SET fencing = fencing + 1000 +
          CAST($1 AS BIGINT) / CASE WHEN expires_ms = 0 AND owner LIKE '%#%' THEN 1000 ELSE 1 END)",
                             is_same_store ? if_behind : ""}),
                     {std::max<std::int64_t>(age_ms, 0)});
  if (has_leases) {
    connection.execute_script(R"(
        INSERT INTO troupe_leases SELECT * FROM troupe_kept WHERE true ON CONFLICT (name) DO UPDATE
          SET owner = excluded.owner, fencing = excluded.fencing, expires_ms = excluded.expires_ms
          WHERE excluded.fencing > troupe_leases.fencing)");
  }
  backup.carried = history.carry_over(backup, is_same_store, log_damage);
  record_maintenance(connection, "backup", backup.time_ms);
  connection.execute_script("COMMIT");
  if (backup.carried.has_erased && uses_sqlite(connection)) scrub_file(connection, backup.carried);
}

}  // namespace

result<backup_summary> inspect_backup(const std::string& file) {
  std::ifstream input;
  return open_backup(file, input);
}

result<backup_summary> restore(const durable_store& target, const std::string& file,
                               const restore_request& request) {
  const store_section& settings = target.implementation()->settings;
  std::ifstream input;
  result<backup_summary> backup = open_backup(file, input);
  if (!backup) return backup;
  error problem = check_absence(settings);
  // This call has the usual timeout, in case that the database is not there.
  if (const auto version = target.schema_version(); !problem && !version) problem = version.error();
  // Each attempt has a connection of its own, whose end rolls back what is not committed.
  for (bool is_done = false; !problem && !is_done;) {
    database tables = database_as_it_is(settings, maintenance_time);
    const std::string log_damage = damage_of_log(tables);
    problem = tables.run([&](sql_connection& connection) {
      try {
        replace_content(connection, input, *backup, request, log_damage);
        is_done = true;
      } catch (const unfit_table& table) {
        backup->skipped.emplace(table.name, concat({"it stays empty: ", table.what()}));
      }
    });
  }
  if (!problem) return backup;
  if (is_damaged_file(problem))
    problem.text += "; move it away with its -wal and -shm files, and restore again";
  return problem;
}

}  // namespace troupe::store
