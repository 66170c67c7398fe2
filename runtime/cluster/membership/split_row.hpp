#pragma once

#include <troupe/sql.hpp>

#include "actors/cluster/membership/split_ledger.hpp"

namespace troupe::cluster {

/// Puts the claim to the `split_ledger` in the row ":split:1" of `troupe_settings`. It uses no transaction, so a client that
/// is paused holds no lock. Throws like the connection.
[[nodiscard]] split_verdict decide_split(store::sql_connection& connection,
                                         const split_claim& claim);

}  // namespace troupe::cluster
