#pragma once

#include "runtime/store/outbox.hpp"
#include "runtime/store/snapshot.hpp"

namespace troupe::store {

/// What the copies of a `durable_store` and its leases share.
struct shared_state {
  shared_state(const store_section& configured, logger log);

  const store_section settings;  // with the names of both files
  database pool;
  outbox queued;
  snapshot last_seen;
  std::atomic<std::uint64_t> stale_reads = 0;
  // Returns why nothing may be written now. A cluster sets it before the store is used.
  std::function<error()> check_writing = [] { return error{}; };
};

}  // namespace troupe::store
