// `check_integrity` of maintenance.hpp. No problem quotes a row, which may hold personal data.

#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "runtime/store/audit_log.hpp"
#include "runtime/store/maintenance.hpp"

namespace troupe::store {
namespace {

using problem_list = std::vector<std::string>;

constexpr std::uint64_t spot_turns = 24;

problem_list missing_tables(sql_connection& connection, std::span<const module_tables> modules) {
  std::vector<std::string> expected{"troupe_identity", "troupe_leases", "troupe_values"};
  if (schema_version(connection) >= 2)
    expected.insert(expected.end(), {"troupe_settings", "troupe_audit", "troupe_audit_head"});
  module_versions versions = read_module_versions(connection);
  for (const module_tables& module : modules) {
    if (versions[module.name] == std::ssize(module.migrations))
      expected.insert(expected.end(), module.tables.begin(), module.tables.end());
  }
  problem_list out;
  for (const std::string& table : expected) {
    if (!has_table(connection, table))
      out.push_back(fmt::format("{}: the table is missing", table));
  }
  return out;
}

// Each statement returns a row if its rule is broken.
problem_list broken_rules(sql_connection& connection) {
  constexpr const char* sqlite_fence = R"(
      SELECT 1 WHERE (SELECT count(*) FROM sqlite_master WHERE name GLOB 'troupe_fence_*') < 2)";
  constexpr const char* postgresql_fence = R"(
      SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM pg_trigger
        WHERE tgrelid = 'troupe_values'::regclass AND tgname = 'troupe_fence' AND tgenabled IN ('O', 'A')))";
  std::vector<std::pair<const char*, const char*>> rules{
      {"troupe_values: the trigger that rejects former owners is missing or disabled",
       uses_sqlite(connection) ? sqlite_fence : postgresql_fence},
      {"troupe_identity: it must have exactly one row",
       "SELECT 1 WHERE (SELECT count(*) FROM troupe_identity) <> 1"},
      {"troupe_leases: a lease is missing, or has a lower fencing number than its values", R"(
      SELECT 1 FROM troupe_values v LEFT JOIN troupe_leases l ON l.name = v.lease
      WHERE v.fencing > coalesce(l.fencing, 0) LIMIT 1)"}};
  if (has_table(connection, "troupe_audit")) {
    rules.emplace_back("troupe_audit_head: it does not name the last record of the audit log", R"(
      SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM troupe_audit_head
        WHERE hash = coalesce((SELECT hash FROM troupe_audit ORDER BY sequence DESC LIMIT 1), '')))");
  }
  problem_list out;
  for (const auto& [text, statement] : rules) {
    if (!connection.execute(statement).empty()) out.emplace_back(text);
  }
  return out;
}

// Without a table, it checks the whole file with its free pages.
problem_list damaged_pages(sql_connection& connection, const std::string& table) {
  problem_list out = first_column(connection.execute(
      fmt::format("PRAGMA integrity_check({})", table.empty() ? "20" : quoted_name(table))));
  std::erase(out, "ok");
  for (std::string& text : out) std::ranges::replace(text, '\n', ' ');
  return out;
}

// It reads each row, and lets the extension amcheck verify the indexes where it may.
problem_list damaged_relation(sql_connection& connection, const std::string& table) {
  const std::string name = quoted_name(table);
  for (const auto& column : columns_of(connection, table)) {
    connection.execute(fmt::format("SELECT count(sha256({})) FROM ONLY {}",
                                   column[1] == "bytea"
                                       ? quoted_name(column[0])
                                       : fmt::format("textsend({}::text)", quoted_name(column[0])),
                                   name));
  }
  const sql_rows amcheck = connection.execute(R"(
      SELECT 1 WHERE has_function_privilege(to_regprocedure('bt_index_check(regclass, boolean)'), 'EXECUTE'))");
  if (!amcheck.empty()) {
    connection.execute(R"(
      SELECT bt_index_check(indexrelid, true) FROM pg_index JOIN pg_class c ON c.oid = indexrelid
        JOIN pg_am a ON a.oid = relam WHERE indrelid = to_regclass($1) AND amname = 'btree' AND indisvalid)",
                       {name});
  }
  return first_column(connection.execute(R"(
      SELECT format('%s: the index %s is invalid', indrelid::regclass, indexrelid::regclass) FROM pg_index
      WHERE indrelid = to_regclass($1) AND NOT indisvalid)",
                                         {name}));
}

// Returns each table that is referred to, and how many rows find nothing there.
sql_rows count_orphans(sql_connection& connection, const std::string& table) {
  if (uses_sqlite(connection)) {
    return connection.execute(
        "SELECT parent, count(*) FROM pragma_foreign_key_check($1) GROUP BY parent", {table});
  }
  sql_rows keys = connection.execute(R"sql(
      SELECT confrelid::regclass,
        format('SELECT count(*) FROM %s c WHERE %s AND NOT EXISTS (SELECT 1 FROM %s p WHERE %s)',
          conrelid::regclass, string_agg(format('c.%I IS NOT NULL', c.attname), ' AND '),
          confrelid::regclass, string_agg(format('p.%I = c.%I', p.attname, c.attname), ' AND '))
      FROM pg_constraint k CROSS JOIN unnest(conkey, confkey) AS pair (child, parent)
        JOIN pg_attribute c ON c.attrelid = conrelid AND c.attnum = child
        JOIN pg_attribute p ON p.attrelid = confrelid AND p.attnum = parent
      WHERE contype = 'f' AND conparentid = 0 AND conrelid = to_regclass($1)
        AND has_table_privilege(confrelid, 'SELECT') AND NOT row_security_active(confrelid)
      GROUP BY k.oid, conrelid, confrelid)sql",
                                     {quoted_name(table)});
  for (auto& key : keys) key[1] = connection.execute(key[1]).at(0).at(0);
  return keys;
}

problem_list check_table(sql_connection& connection, const std::string& table, bool is_spot) {
  problem_list out;
  if (!uses_sqlite(connection)) out = damaged_relation(connection, table);
  if (uses_sqlite(connection) && is_spot) out = damaged_pages(connection, table);
  for (const auto& row : count_orphans(connection, table)) {
    if (row[1] != "0")
      out.push_back(fmt::format("{}: rows that refer to nothing in {}: {}", table, row[0], row[1]));
  }
  return out;
}

// Both engines report some damage by failing. It is a finding if the database still answers afterwards.
error add_problems(database& source, const std::string& subject, problem_list& all,
                   const std::function<problem_list(sql_connection&)>& check) {
  result<problem_list> found = source.query(check);
  if (!found) {
    if (auto outage = source.run(database_time_ms)) return outage;
    found = source.query(check);
  }
  if (!found) found = problem_list{fmt::format("{}: {}", subject, found.error().text)};
  all.insert(all.end(), found->begin(), found->end());
  return {};
}

problem_list check_foundation(sql_connection& connection, std::span<const module_tables> modules,
                              bool is_spot) {
  problem_list out = missing_tables(connection, modules);
  if (out.empty() && !is_spot && uses_sqlite(connection)) out = damaged_pages(connection, {});
  return out.empty() ? broken_rules(connection) : out;
}

// A missing right is no damage, but without a declared table the check says nothing about the store.
std::vector<std::string> tables_to_check(sql_connection& connection, const table_set& declared) {
  std::vector<std::string> out;
  for (const std::string& table : table_names(connection)) {
    if (may_read_table(connection, table)) {
      out.push_back(table);
    } else if (declared.contains(table)) {
      throw sql_error(errc::unavailable,
                      fmt::format("{} cannot be checked: {}", table, unreadable_reason));
    }
  }
  return out;
}

error add_audit_problem(database& source, problem_list& all) {
  const result<audit_verdict> verdict = verify_audit(source, {});
  if (!verdict) return all.empty() ? verdict.error() : error{};
  if (!verdict->problem.empty()) all.push_back(fmt::format("troupe_audit: {}", verdict->problem));
  return {};
}

}  // namespace

result<problem_list> check_integrity(database& source, std::span<const module_tables> modules,
                                     std::optional<std::uint64_t> turn,
                                     const table_progress& progress) try {
  const auto tables = source.query([&](sql_connection& connection) {
    return tables_to_check(connection, declared_tables(modules));
  });
  if (!tables) return tables.error();
  problem_list problems;
  error failure = add_problems(source, "the store", problems, [&](sql_connection& connection) {
    return check_foundation(connection, modules, turn.has_value());
  });
  for (std::size_t index = 0; index < tables->size() && !failure; ++index) {
    if (turn && index % spot_turns != *turn % spot_turns) continue;
    const std::string& table = (*tables)[index];
    progress(table);
    failure = add_problems(source, table, problems, [&](sql_connection& connection) {
      return check_table(connection, table, turn.has_value());
    });
    if (!failure && table == "troupe_audit") failure = add_audit_problem(source, problems);
  }
  if (failure) return failure;
  return problems;
} catch (const sql_error& interruption) {
  return error{interruption.code, interruption.what()};
}

}  // namespace troupe::store
