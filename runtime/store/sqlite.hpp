#pragma once

#include <troupe/sql.hpp>

namespace troupe::store {

[[nodiscard]] std::int64_t system_milliseconds();

/// Opens or creates a database with a write-ahead log that is synchronized at each commit. Only the owner
/// can read a new file. ":memory:" stands for a database that ends with its connection.
[[nodiscard]] std::unique_ptr<sql_connection> open_sqlite(
    const std::string& file, duration timeout,
    std::function<std::int64_t()> clock_ms = system_milliseconds);

/// Turns foreign keys on within a transaction, where the PRAGMA does nothing. The connection must be of SQLite.
void enforce_foreign_keys(sql_connection& connection);

}  // namespace troupe::store
