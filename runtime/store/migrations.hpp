#pragma once

#include "runtime/store/sql_connection.hpp"

namespace troupe::store {

inline constexpr std::uint32_t latest_schema = 2;

/// It changes nothing, so that a user who may only read can verify the audit log.
[[nodiscard]] std::int64_t schema_version(sql_connection& connection);

/// Brings the tables to this version in one transaction, up or down. Throws `bad_input` for a version that
/// this program does not know.
void migrate(sql_connection& connection, std::uint32_t version);

/// Brings them to the latest version. It leaves a newer one as it is: a migration only adds to what older
/// nodes use, so that these keep working during an upgrade.
void upgrade(sql_connection& connection);

/// A random text that was chosen when the tables were made.
[[nodiscard]] std::string store_id(sql_connection& connection);

}  // namespace troupe::store
