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

/// Gives the file `target` the content of `source`, also while both are open. For simulations.
void copy_sqlite(const std::string& source, const std::string& target);

}  // namespace troupe::store
