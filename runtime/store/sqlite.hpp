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

/// Removes all earlier content from the write-ahead log, in which deleted rows would stay readable. Returns false if
/// readers or writers were in the way for `time`. Unlike `PRAGMA wal_checkpoint`, it is safe beside other writers.
[[nodiscard]] bool empty_log(sql_connection& connection, duration time);

/// Begins a transaction, and keeps all other connections out of the file until this one is closed. Returns false if
/// another stays open for `time`; this one must be closed then too.
[[nodiscard]] bool begin_as_only_connection(sql_connection& connection,
                                            std::chrono::milliseconds time);

/// Gives the file `target` the content of `source`, also while both are open. For simulations.
void copy_sqlite(const std::string& source, const std::string& target);

}  // namespace troupe::store
