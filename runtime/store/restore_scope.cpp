#include "runtime/store/restore_scope.hpp"

#include <fmt/core.h>

#include <algorithm>

#include "runtime/store/sqlite.hpp"

namespace troupe::store {
namespace {

// The partitions of a table count as one.
bool table_has_rows(sql_connection& connection, const std::string& table) {
  std::string source = quoted_name(table);
  if (!uses_sqlite(connection)) {
    const sql_rows root = connection.execute(R"(
        SELECT r::text FROM pg_partition_root(to_regclass($1)) r WHERE has_table_privilege(r, 'SELECT'))",
                                             {source});
    source = root.empty() ? fmt::format("ONLY {}", source) : root[0].at(0);
  }
  return !connection.execute(fmt::format("SELECT 1 FROM {} LIMIT 1", source)).empty();
}

}  // namespace

restore_scope::restore_scope(sql_connection& connection, const restore_request& request,
                             backup_summary& backup)
    : connection_(connection), request_(request), backup_(backup) {
  for (const std::string& table : table_names(connection)) {
    if (!is_optional(table)) continue;
    preserved_.insert(table);
    if (!may_read_table(connection, table)) {
      backup.skipped.emplace(table, unreadable_reason);
    } else if (table_has_rows(connection, table)) {
      backup.skipped.emplace(table, "it has rows");
    }
  }
  if (!uses_sqlite(connection) || request.replaces_all_tables) return;
  if (!preserved_.empty()) check_unknown_modules();
  preserve_views();
}

bool restore_scope::is_optional(const std::string& table) const {
  return !request_.replaces_all_tables && !request_.declared.contains(table) &&
         table != "sqlite_sequence";
}

// A view of a declared table must fit that table's version, so it comes from the backup.
void restore_scope::preserve_views() {
  for (const auto& view :
       connection_.execute("SELECT name, sql FROM sqlite_master WHERE type = 'view'")) {
    if (std::ranges::none_of(request_.declared, [&](const std::string& table) {
          return !connection_
                      .execute(
                          "SELECT 1 WHERE lower($1) || ' ' GLOB '*[^a-z0-9_]' || lower($2) || "
                          "'[^a-z0-9_]*'",
                          {view[1], table})
                      .empty();
        }))
      preserved_.insert(view[0]);
  }
}

// Undeclared tables may stem from migrations that this program lacks. They cannot stay as they are while the
// version of their module changes.
void restore_scope::check_unknown_modules() {
  module_versions known;
  for (const module_tables& module : request_.modules)
    known[module.name] = std::ssize(module.migrations);
  module_versions wanted = backup_.modules;
  for (const auto& [name, version] : read_module_versions(connection_)) {
    if (version <= known[name] || version == wanted[name]) continue;
    throw sql_error(
        errc::bad_input,
        fmt::format("the tables of the module '{}' have version {} in the backup and {} in the "
                    "database; restore with a program that has their migrations, or with "
                    "--all-tables, which also replaces undeclared tables such as {}",
                    name, wanted[name], version, *preserved_.begin()));
  }
}

void restore_scope::replace_sqlite_schema() const {
  for (const auto& row : connection_.execute(R"(
      SELECT type, name FROM sqlite_master WHERE type IN ('table', 'view') AND name NOT GLOB 'sqlite_*')")) {
    if (!is_preserved(row[1]))
      connection_.execute_script(fmt::format("DROP {} IF EXISTS {}", row[0], quoted_name(row[1])));
  }
  // A backup has only the statements. A scratch database says to which table each belongs. An index or
  // a trigger may also be there under a table that was renamed since.
  const auto scratch = open_sqlite(":memory:", maintenance_time);
  for (const std::string& statement : backup_.sqlite_schema) scratch->execute_script(statement);
  const table_set names = [&] {
    const auto all = first_column(connection_.execute("SELECT lower(name) FROM sqlite_master"));
    return table_set(all.begin(), all.end());
  }();
  for (const auto& row : scratch->execute(R"(
      SELECT lower(tbl_name), lower(name), sql FROM sqlite_master
      WHERE name NOT GLOB 'sqlite_*' ORDER BY rowid)")) {
    if (!names.contains(row[0]) && !names.contains(row[1])) connection_.execute_script(row[2]);
  }
}

table_set restore_scope::select_tables() {
  const std::vector<std::string> present = table_names(connection_);
  table_set selected;
  for (const auto& [table, rows] : backup_.rows_by_table) {
    if (is_optional(table) && std::ranges::count(present, table) == 0)
      backup_.skipped.emplace(table, "the database lacks it; create it, and restore again");
    if (backup_.skipped.contains(table) || (is_preserved(table) && rows == 0)) continue;
    selected.insert(table);
  }
  return selected;
}

}  // namespace troupe::store
