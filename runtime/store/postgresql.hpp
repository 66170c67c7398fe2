#pragma once

#include <troupe/options.hpp>
#include <troupe/sql.hpp>

namespace troupe::store {

/// Returns `bad_config` if the text is no connection string or has a password, which the log and
/// `troupe config show` would reveal. The error does not repeat the text.
[[nodiscard]] error check_connection_string(const std::string& text);

/// Reads the password file each time, so that a password can change while the node runs.
[[nodiscard]] std::unique_ptr<sql_connection> open_postgresql(const store_section& settings);
/// The same, but if no server may be written to, it takes one that may be read.
[[nodiscard]] std::unique_ptr<sql_connection> open_postgresql_to_read(
    const store_section& settings);

/// Whether a pooler such as PgBouncer stands between this connection and its server.
[[nodiscard]] bool is_pooled(const sql_connection& connection);

}  // namespace troupe::store
