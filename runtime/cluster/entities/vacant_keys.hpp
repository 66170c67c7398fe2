#pragma once

#include <troupe/sql.hpp>

#include "actors/cluster/cluster_context.hpp"

namespace troupe::cluster {

/// Executes `sweep_keys`. A key is vacant if it has no state, no pending work and no dead letter. Its last write has
/// tagged it with the end of its retention; a slow walk through all leases tags those that have had no such write.
///
/// - The key stays while a send to it may come again, so that it recognizes that.
/// - Its receivers forget its positions before it goes, so that they take no later send for an old one.
/// - Its next lease begins above all its fencing numbers, so that no former owner can write.
///
/// Any other key is tagged while it has `old_requests` to come, and that walk finds those that keep a response without a tag.
/// A request with a lease sweeps only the archive of that key.
[[nodiscard]] store_response sweep_keys(store::sql_connection& connection,
                                        const store_request& sweep);

}  // namespace troupe::cluster
