#pragma once

#include <troupe/cache/redis_io.hpp>
#include <troupe/module/supervision.hpp>
#include <troupe/options.hpp>
#include <troupe/resilience/circuit_breaker.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "actors/apps/discovery/pipeline/worker/stage_functions.hpp"
#include "messages/discovery/warming.hpp"

namespace troupe::detail {

/// What a node needs besides its options. `node` uses `configured_node_parts`; tests and
/// simulations replace some of it.
struct node_parts {
  std::shared_ptr<const worker::stage_table> stages;
  std::uint64_t model_version = 0;
  std::string model_note;  // why there is no classifier; empty if there is one
  std::uint64_t boot = 0;  // a random number for each start, from which request ids are generated
  // Replaces handles to inject faults, see supervision::tree_environment.
  std::function<caf::actor(const std::string& path, caf::actor)> decorate = {};
  store_io_factory connect_store = {};  // connects to the shared cache; empty if there is none
  warm_source warm_from = {};           // if empty, the cache starts without entries
  // Called for each lifecycle event of the tree, after it was logged. Runs on the threads of the
  // supervisors.
  std::function<void(const supervision::lifecycle_event&)> on_lifecycle_event = {};
  // Called for each state change of a stage's breaker, before it is logged. Runs on the thread of
  // the breaker.
  std::function<void(stage_id, const resilience::circuit_breaker::change&)> breaker_changed = {};
  // Called when the node becomes overloaded and when that ends. Runs on the thread of the ingress.
  std::function<void(bool)> load_changed = {};
  // The models of `stages`, for the registry. They may be null.
  std::shared_ptr<const classifier::classifier_model> classifier = {};
  std::shared_ptr<const grammar::grammar_model> grammar = {};
  // Whether the services for additions start with the node, and not when they are first needed.
  bool starts_all_services = false;
};

/// The real stages with the configured models, and the configured connections. Throws
/// std::runtime_error if a model is missing or damaged or a password or token file cannot be used.
[[nodiscard]] node_parts configured_node_parts(const options& settings);
/// The same for a node that can get models later: one that is missing or damaged is only noted.
[[nodiscard]] node_parts node_parts_with_usable_models(const options& settings);

/// Returns a function that connects to the configured Redis. It is empty if none is configured.
/// Throws std::runtime_error if the password file cannot be used.
[[nodiscard]] store_io_factory connect_store(const cache_section& settings,
                                             const cache::redis_settings& login = {});

/// The configured source from which the cache is warmed. It is empty if none is configured. Throws
/// std::runtime_error if the address contains a password or the token file cannot be used.
[[nodiscard]] warm_source connect_warm_source(const cache_section& settings);

}  // namespace troupe::detail
