#pragma once

#include <troupe/module_declaration.hpp>
#include <troupe/sql.hpp>

#include <span>

namespace troupe::store {

inline constexpr std::uint32_t latest_schema = 2;

[[nodiscard]] bool has_table(sql_connection& connection, const std::string& name);

/// It changes nothing, so that a user who may only read can verify the audit log.
[[nodiscard]] std::int64_t schema_version(sql_connection& connection);

/// Brings the tables to this version in one transaction, up or down. Throws `bad_input` for a version that
/// this program does not know.
void migrate(sql_connection& connection, std::uint32_t version);
/// The same within a transaction of the caller.
void set_version(sql_connection& connection, std::uint32_t version);

/// Brings them to the latest version. Throws `bad_config` for a newer one, unless each unknown step is
/// recorded as one that `keeps_older_programs`, like those of a module "store".
void upgrade(sql_connection& connection);

struct module_tables {
  std::string name;
  std::vector<migration> migrations;
  std::vector<std::string> tables = {};
};

/// Applies one migration of a module, within a transaction of the caller.
void apply_step(sql_connection& connection, const module_tables& module, std::int64_t version);

/// The migrations of those modules that have any.
[[nodiscard]] std::vector<module_tables> tables_of(
    std::span<const module_declaration* const> modules);

/// Like `upgrade`, for the tables of all modules in one transaction. Returns the versions that they had.
/// Also throws `bad_config` if the database rejects a migration.
std::vector<std::int64_t> upgrade(sql_connection& connection,
                                  std::span<const module_tables> modules);

/// A random text that was chosen when the tables were made.
[[nodiscard]] std::string store_id(sql_connection& connection);

}  // namespace troupe::store
