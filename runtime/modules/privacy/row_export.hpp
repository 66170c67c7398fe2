#pragma once

#include "runtime/modules/privacy/catalog.hpp"

namespace troupe::privacy {

/// By table, the rows that name the subject and those that depend on them, and under "audit log" the records.
/// Throws `sql_error` with `too_large` beyond 256 MiB.
[[nodiscard]] json export_rows(sql_connection& connection, const catalog& data,
                               const std::string& subject);

}  // namespace troupe::privacy
