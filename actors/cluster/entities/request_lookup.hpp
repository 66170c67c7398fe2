#pragma once

#include "actors/cluster/entities/stored_key.hpp"

namespace troupe::cluster {

class stored_keys;

/// Reads from the archive of a serving key what that knows of its next arrivals, unless such a read runs. They keep their
/// places meanwhile. If the read fails, those that need it are rejected.
void look_up_arrivals(stored_keys& keys, const key_ptr& key);

}  // namespace troupe::cluster
