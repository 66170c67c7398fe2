#pragma once

#include <troupe/sql.hpp>

namespace troupe::store {

[[nodiscard]] std::int64_t system_milliseconds();

/// Opens or creates a database with a write-ahead log that is synchronized at each commit. Only the owner
/// can read a new file. ":memory:" stands for a database that ends with its connection.
[[nodiscard]] std::unique_ptr<sql_connection> open_sqlite(
    const std::string& file, duration timeout,
    std::function<std::int64_t()> clock_ms = system_milliseconds);

}  // namespace troupe::store
