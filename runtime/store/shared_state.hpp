#pragma once

#include "runtime/store/default_store.hpp"
#include "runtime/store/migrations.hpp"
#include "runtime/store/outbox.hpp"
#include "runtime/store/snapshot.hpp"

namespace troupe::store {

/// What the copies of a `durable_store` and its leases share.
struct shared_state {
  shared_state(const store_section& configured, logger events);

  // Null if the settings name the database. Whoever passes on a default file by its name sets this before the store is used.
  std::shared_ptr<default_store> unnamed;
  const store_section settings;  // with the names of both files
  // A simulation sets these before the store is used.
  struct {
    std::function<std::int64_t()> clock_ms;
    database::interception use;
    std::function<std::uint64_t()> generation = {};
  } simulated;
  database pool;
  outbox queued;
  const logger log;
  snapshot last_seen;
  std::atomic<std::uint64_t> stale_reads = 0;
  // Returns why nothing may be written now. A cluster sets it before the store is used.
  std::function<error()> check_writing = [] { return error{}; };
  std::vector<module_tables> modules;  // The store module sets them before the store is used.
  std::atomic<bool> has_module_tables = false;
  std::atomic<std::uint64_t> generation_of_module_tables = 0;  // A failover may lose a migration.

  /// Connects and upgrades the tables of the modules, unless that has succeeded before.
  [[nodiscard]] error prepare_module_tables();
  /// See `default_store::claim`. Throws std::runtime_error if the owner is unclear. A store that is down is asked later.
  void require_own(data_kind kind, std::string_view name) const;
};

}  // namespace troupe::store
