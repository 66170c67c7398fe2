#include <troupe/discovery.hpp>
#include <troupe/support/mix.hpp>

#include <utility>

#include "runtime/apps/discovery/cache_privacy.hpp"
#include "runtime/apps/discovery/discovery_module.hpp"
#include "runtime/apps/discovery/models.hpp"
#include "runtime/shared/copyable.hpp"

namespace troupe {

namespace detail {

/// The files of runtime/apps/discovery/page by name. CMakeLists.txt generates it.
std::map<std::string_view, std::string_view> discovery_page_files();

}  // namespace detail

module_definition discovery_module() {
  const auto make = [](const module_context& node) {
    const bool has_registry = node.find_if_present<model_registry>() != nullptr;
    auto parts = has_registry ? detail::node_parts_with_usable_models(node.parts.settings)
                              : detail::configured_node_parts(node.parts.settings);
    if (has_registry && !parts.model_note.empty())
      node.parts.log.error("model_not_loaded", {{"reason", parts.model_note}});
    for (const auto& warning : detail::model_warnings(node.parts.settings))
      node.parts.log.warn("model_replaced", {{"reason", warning}});
    parts.boot = mix(node.seed(), 1);
    parts.starts_all_services = node.parts.is_simulated;
    return std::make_unique<detail::discovery_module>(node, parts);
  };
  // Its objectives are among the built-in ones, which `options` has from the beginning.
  return module_builder<detail::discovery_module>(
             "discovery", {.make = make, .serves_built_in_objectives = true})
      .built_in()
      .settings(detail::discovery_keys())
      .keeps(detail::cache_declarations())
      .uses("cluster")
      .uses("rollouts")
      .uses("models")
      .uses("learning")
      .uses("retraining")
      .alert({"discovery_errors",
              "Too many requests of discovery fail",
              {{"metric", R"(troupe_requests_total{outcome="failed"})"},
               {"of", "troupe_requests_total"},
               {"min_events", "20"},
               {"threshold", "0.01"},
               {"for", "2m"},
               {"severity", "error"}}})
      .alert({"discovery_latency",
              "Discovery responds slowly",
              {{"metric", "troupe_request_seconds"},
               {"quantile", "0.99"},
               {"min_events", "20"},
               {"threshold", "0.2"},
               {"for", "5m"}}})
      .alert({"discovery_cache_hits",
              "The cache of discovery has few hits",
              {{"metric", R"(troupe_cache_lookups_total{outcome="hit"})"},
               {"of", "troupe_cache_lookups_total"},
               {"window", "15m"},
               {"min_events", "1000"},
               {"operator", "<"},
               {"threshold", "0.5"},
               {"for", "15m"},
               {"severity", "info"}}})
      .tab({"discover", "Discover", detail::discovery_page_files()});
}

discovery_node::discovery_node(const options& settings)
    : cluster_node(settings, {discovery_module()}, unconfigured::alone),
      discovery_(find_module<discovery_handle>()) {}

pending_answer discovery_node::discover(discovery_request request) {
  return discovery_.discover(std::move(request));
}

void discovery_node::discover(discovery_request request,
                              std::move_only_function<void(discovery_outcome)> done) {
  discovery_.discover(std::move(request), copyable(std::move(done)));
}

}  // namespace troupe
