#pragma once

#include <troupe/cache/store_io.hpp>
#include <troupe/module.hpp>
#include <troupe/resilience/circuit_breaker.hpp>

#include <atomic>
#include <functional>
#include <memory>

#include "actors/apps/discovery/pipeline/worker/stage_functions.hpp"
#include "messages/discovery/warming.hpp"
#include "runtime/apps/discovery/node_directory.hpp"
#include "runtime/apps/discovery/process_cache.hpp"

namespace troupe::detail {

/// What the actors of the discovery module need.
struct discovery_parts : module_parts {
  explicit discovery_parts(const module_parts& parts) : module_parts(parts) {}

  std::shared_ptr<const worker::stage_table> stages;
  std::uint64_t model_version = 0;  // part of every cache key
  std::shared_ptr<node_directory> directory;
  std::shared_ptr<std::atomic<bool>> objective_met;  // updated by the deadline monitor
  std::shared_ptr<std::atomic<bool>> overloaded;     // updated by the ingress
  // See node_parts in runtime/apps/discovery/node_parts.hpp.
  std::function<void(stage_id, const resilience::circuit_breaker::change&)> breaker_changed = {};
  store_io_factory connect_store = {};               // see node_parts
  std::function<void(bool)> load_changed = {};       // see node_parts
  std::shared_ptr<process_cache> caller_cache = {};  // null if every request goes through the tree
  warm_source warm_from = {};                        // if empty, the cache starts without entries
  // Called once when the warming has ended, with the number of entries by outcome and the first
  // error. Runs on the thread of the warmer.
  std::function<void(const warm_counts&, const error&)> warmed = {};
};

/// The supervised actors of the discovery module.
///
///   sla/deadlines  counts the answers in time
///   cache          the link to the shared store, an actor for each shard, and the warmer, where
///                  configured
///   resilience     a circuit breaker for each stage
///   compute        a supervisor for each stage, with its router and its workers (pool and
///                  detached)
///   gateway        the coordinator router, the coordinators and the ingress
[[nodiscard]] module_children discovery_children(const discovery_parts& parts);

}  // namespace troupe::detail
