#pragma once

#include "actors/cluster/cluster_context.hpp"
#include "runtime/store/database.hpp"

// Each response has the generation of the database. A request that needs another one is not executed, and gets only that.

namespace troupe::cluster {

/// Executes a request of the cluster in the database, and blocks until that is done. `owner` must differ
/// between all nodes, also between two with one name.
[[nodiscard]] result<store_response> execute_in(store::database& pool, const store_request& request,
                                                const std::string& owner, duration lease_time);

/// Executes `claim_key` requests of different keys and one generation in one commit.
[[nodiscard]] result<store_response> claim_keys_in(store::database& pool,
                                                   const std::vector<store_request>& claims,
                                                   const std::string& owner);

inline constexpr duration index_build_time = std::chrono::hours(1);
/// Executes `build_indexes` on a connection of its own, which has that time.
[[nodiscard]] result<store_response> build_indexes_in(store::database& pool,
                                                      const store_section& settings,
                                                      const store_request& request);

/// Executes `write_key` requests of different keys and one generation in one commit. After `fenced`, none is written.
[[nodiscard]] result<store_response> write_keys_in(store::database& pool,
                                                   const std::vector<store_request>& writes);

}  // namespace troupe::cluster
