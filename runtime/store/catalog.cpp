#include "runtime/store/catalog.hpp"

#include "runtime/store/migrations.hpp"
#include "runtime/store/postgresql.hpp"
#include "runtime/store/sqlite.hpp"

namespace troupe::store {

database database_as_it_is(store_section settings, duration time) {
  settings.timeout = time;
  const auto connect = [settings] {
    return settings.postgresql.empty() ? open_sqlite(settings.file, settings.timeout)
                                       : open_postgresql(settings);
  };
  return database({.connect = connect, .timeout = time});
}

database database_to_read(store_section settings, duration time) {
  if (settings.postgresql.empty()) return database_as_it_is(std::move(settings), time);
  settings.timeout = time;
  return database(
      {.connect = [settings] { return open_postgresql_to_read(settings); }, .timeout = time});
}

std::string quoted_name(const std::string& name) {
  std::string out = "\"";
  for (const char letter : name) out.append(letter == '"' ? 2 : 1, letter);
  return out += '"';
}

std::vector<std::string> first_column(sql_rows rows) {
  std::vector<std::string> out;
  for (auto& row : rows) out.push_back(std::move(row.at(0)));
  return out;
}

// The tables of PostgreSQL's extensions belong to those.
std::vector<std::string> table_names(sql_connection& connection) {
  constexpr const char* sqlite = R"(
      SELECT name FROM sqlite_master WHERE type = 'table' AND name NOT GLOB 'sqlite_*' ORDER BY name)";
  constexpr const char* postgresql = R"(
      SELECT relname FROM pg_class c
      WHERE relkind = 'r' AND relnamespace = quote_ident(current_schema())::regnamespace
        AND NOT EXISTS (SELECT 1 FROM pg_depend WHERE classid = c.tableoid AND objid = c.oid AND deptype = 'e')
      ORDER BY relname)";
  return first_column(connection.execute(uses_sqlite(connection) ? sqlite : postgresql));
}

table_set declared_tables(std::span<const module_tables> modules) {
  table_set out(foundation_tables.begin(), foundation_tables.end());
  out.insert("troupe_module_migrations");
  for (const module_tables& module : modules)
    out.insert(module.tables.begin(), module.tables.end());
  return out;
}

bool may_read_table(sql_connection& connection, const std::string& table) {
  constexpr const char* postgresql = R"(
      SELECT 1 FROM to_regclass(quote_ident($1)) t
      WHERE has_table_privilege(t, 'SELECT') AND NOT row_security_active(t))";
  return uses_sqlite(connection) || !connection.execute(postgresql, {table}).empty();
}

sql_rows columns_of(sql_connection& connection, const std::string& table) {
  constexpr const char* sqlite = "SELECT name, type FROM pragma_table_info($1) ORDER BY cid";
  constexpr const char* postgresql = R"(
      SELECT attname, format_type(coalesce(nullif(typbasetype, 0), atttypid), NULL)
      FROM pg_attribute JOIN pg_type t ON t.oid = atttypid
      WHERE attrelid = to_regclass(quote_ident($1)) AND attnum > 0 AND attgenerated = '' ORDER BY attnum)";
  return connection.execute(uses_sqlite(connection) ? sqlite : postgresql, {table});
}

bool has_other_encoding(sql_connection& connection) {
  return !uses_sqlite(connection) &&
         !connection.execute("SELECT 1 WHERE pg_client_encoding() NOT IN ('UTF8', 'SQL_ASCII')")
              .empty();
}

module_versions read_module_versions(sql_connection& connection) {
  module_versions out;
  if (!has_table(connection, "troupe_module_migrations")) return out;
  for (const auto& row :
       connection.execute("SELECT module, count(*) FROM troupe_module_migrations GROUP BY module"))
    out[row[0]] = std::stoll(row[1]);
  return out;
}

}  // namespace troupe::store
