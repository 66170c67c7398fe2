#pragma once

#include "actors/cluster/entities/stored_keys.hpp"

namespace troupe::cluster {

/// For a request that holds its stored key, and is no message: an order of an operator, or a handover from the memory of a node.
void execute_order(stored_keys& keys, const key_ptr& key, const request_ptr& request);

}  // namespace troupe::cluster
