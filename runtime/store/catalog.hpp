#pragma once

#include <array>
#include <map>
#include <set>

#include "runtime/store/database.hpp"
#include "runtime/store/migrations.hpp"

// What a database says about its own tables. These are all tables of a SQLite file, or all of the current
// schema in PostgreSQL, whichever program has made them.

namespace troupe::store {

/// Connects without creating or upgrading a table. `time` is the limit of each call.
[[nodiscard]] database database_as_it_is(store_section settings, duration time);
/// The same for work that only reads, which a read-only database or a replica allows too.
[[nodiscard]] database database_to_read(store_section settings, duration time);

[[nodiscard]] inline bool uses_sqlite(const sql_connection& connection) {
  return connection.language() == dialect::sqlite;
}

/// The name as an identifier of SQL.
[[nodiscard]] std::string quoted_name(const std::string& name);

[[nodiscard]] std::vector<std::string> first_column(sql_rows rows);

[[nodiscard]] std::vector<std::string> table_names(sql_connection& connection);

/// The tables that `set_version` creates.
inline constexpr std::array foundation_tables{
    "troupe_migrations", "troupe_identity", "troupe_leases",    "troupe_values",
    "troupe_settings",   "troupe_audit",    "troupe_audit_head"};

using table_set = std::set<std::string>;
/// The store's own tables and those of the modules. Any other may belong to another program.
[[nodiscard]] table_set declared_tables(std::span<const module_tables> modules);

/// Whether the user of the connection may read all rows of the table.
[[nodiscard]] bool may_read_table(sql_connection& connection, const std::string& table);
inline constexpr const char* unreadable_reason = "the user of the database may not read all of it";

/// The name and the type of each column that is not generated.
[[nodiscard]] sql_rows columns_of(sql_connection& connection, const std::string& table);

/// Whether the connection carries texts in an encoding such as LATIN1. The store has always passed its own UTF-8
/// through such a database unconverted, and the hashes of the audit log rest on that. Other programs mean the encoding.
[[nodiscard]] bool has_other_encoding(sql_connection& connection);

using module_versions = std::map<std::string, std::int64_t>;
[[nodiscard]] module_versions read_module_versions(sql_connection& connection);

}  // namespace troupe::store
