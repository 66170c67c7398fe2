#pragma once

#include "runtime/cluster/local_service.hpp"

namespace troupe::cluster {

/// Gives the sends of a batch to their actor or service, each when the one before it has ended or has released its key.
/// It runs on the threads of that service, and calls `done` on one of them. See `local_actors::run_sends`.
void run_sends_of(std::shared_ptr<const local_service> service, send_series series,
                  series_callback done);

}  // namespace troupe::cluster
