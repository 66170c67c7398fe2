#pragma once

#include <troupe/restore.hpp>

#include "runtime/store/catalog.hpp"
#include "runtime/store/migrations.hpp"

// Checks, backups and restores of a whole store. They have connections of their own.

namespace troupe::store {

/// The time that one of them may take.
inline constexpr duration maintenance_time = std::chrono::hours(24);

/// Is called often with the table that is worked on. It may throw `sql_error` to end the work.
using table_progress = std::function<void(const std::string& table)>;

struct backup_summary {
  std::int64_t time_ms = 0;
  std::string identity = {};
  std::uint32_t version = 0;  // of the store's own tables
  module_versions modules = {};
  std::vector<std::string> sqlite_schema = {};  // empty if it was made from PostgreSQL
  std::map<std::string, std::uint64_t> rows_by_table = {};
  // The undeclared tables that a backup or a restore has left out, each with the reason.
  std::map<std::string, std::string> skipped = {};
  restore_outcome carried = {};  // what a restore has kept of the time after the backup
};

/// Writes the `declared` tables and all readable others as they are at one moment. An earlier backup of this name
/// is replaced only when the new one is on the disk, and no other file is ever replaced.
[[nodiscard]] result<backup_summary> back_up(const durable_store& source, const std::string& file,
                                             const table_set& declared,
                                             const table_progress& progress);

/// Reads a whole backup, and returns an error unless it is intact.
[[nodiscard]] result<backup_summary> inspect_backup(const std::string& file);

struct restore_request {
  std::vector<module_tables> modules;  // They create the tables, unless both engines are SQLite.
  table_set declared;
  bool replaces_all_tables =
      false;  // Otherwise undeclared tables are filled only if they are empty.
  table_progress progress;
  const options& settings;
  std::vector<const module_declaration*> declarations;  // for their `restore_rules`
  std::string user;                                     // for the audit record
};

/// Replaces the content of the store in one transaction. Fencing numbers only rise, and the audit log only
/// grows. Returns `fenced` while a node uses the store.
[[nodiscard]] result<backup_summary> restore(const durable_store& target, const std::string& file,
                                             const restore_request& request);

/// Returns what is wrong in the store. With a `turn`, see `durable_store::spot_check`.
[[nodiscard]] result<std::vector<std::string>> check_integrity(
    database& source, std::span<const module_tables> modules, std::optional<std::uint64_t> turn,
    const table_progress& progress);

/// Keeps the time of a "backup", "check" or "spot_check" for `durable_store::maintenance`.
void record_maintenance(sql_connection& connection, std::string_view kind, std::int64_t time_ms,
                        std::span<const std::string> problems = {});

[[nodiscard]] std::int64_t database_time_ms(sql_connection& connection);

/// Whether SQLite has failed because its file is damaged.
[[nodiscard]] inline bool is_damaged_file(const error& problem) {
  return problem.text.starts_with("SQLite") &&
         (problem.text.ends_with("not a database") ||
          problem.text.find("malformed") != std::string::npos);
}

/// Returns an error if the store has no tables, so that a wrong name does not pass as an empty store.
[[nodiscard]] error require_store(const durable_store& source);

}  // namespace troupe::store
