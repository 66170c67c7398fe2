#pragma once

#include <troupe/options.hpp>
#include <troupe/sql.hpp>

namespace troupe::store {

/// Returns `bad_config` if the text is no connection string or has a password, which the log and
/// `troupe config show` would reveal. The error does not repeat the text.
[[nodiscard]] error check_connection_string(const std::string& text);

/// Reads the password file each time, so that a password can change while the node runs.
/// A former primary may accept writes again, so of several servers that do it takes the one that was promoted last.
[[nodiscard]] std::unique_ptr<sql_connection> open_postgresql(const store_section& settings);
/// The same, but if no server may be written to, it takes one that may be read.
[[nodiscard]] std::unique_ptr<sql_connection> open_postgresql_to_read(
    const store_section& settings);

/// Whether a pooler such as PgBouncer stands between this connection and its server.
[[nodiscard]] bool is_pooled(const sql_connection& connection);

/// The start of an error whose rest names a file of the node.
inline constexpr std::string_view unreadable_password = "PostgreSQL: the password cannot be read: ";

/// One run of a database server. Only between two runs can it lose commits.
struct server_run {
  std::uint64_t generation = 0;   // the same for all its clients; 0 if the engine has no runs
  std::int64_t recovered_ms = 0;  // the time of the last commit that it has recovered; 0 if unknown
};

/// That of the server when the connection was opened. A direct connection ends with it.
[[nodiscard]] server_run run_of(const sql_connection& connection);
/// From now on a connection through a pooler, too, fails without an effect if it reaches another run.
void bind_to_run(sql_connection& connection);
/// Whether a statement has changed a row of PostgreSQL since `begin_use`.
[[nodiscard]] bool has_written(const sql_connection& connection);

}  // namespace troupe::store
