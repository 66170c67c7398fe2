#pragma once

#include "runtime/cluster/local_service.hpp"

namespace troupe::cluster {

/// Puts the sends of a batch into the mailbox of their key, each when the one before it has ended or has released the key.
/// It runs on the threads of the key's service, and calls `done` on one of them. See `key_lender::run_sends`.
void run_sends_in_mailbox(std::shared_ptr<detail::local_keys> keys, const detail::codec& type,
                          send_series series, series_callback done);

}  // namespace troupe::cluster
