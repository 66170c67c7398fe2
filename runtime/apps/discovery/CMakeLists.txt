add_subdirectory(wire)
add_subdirectory(cache)

# Protocol discovery as a module of a node.
troupe_actor_library(troupe_discovery
  SOURCES discovery_api.cpp discovery_module.cpp discovery_health.cpp module_metrics.cpp discovery_parts.cpp node_parts.cpp models.cpp
          breaker_registry.cpp node_cache.cpp shard_page.cpp request_dispatcher.cpp pending_answer.cpp ingress_actor.cpp
          discover_call.cpp discovery_routes.cpp deadline_monitor.cpp cache_branch.cpp resilience_branch.cpp compute_branch.cpp
          gateway_branch.cpp routers.cpp cluster_forwarding.cpp encoded_response.cpp request_memo.cpp
          model_calls.cpp model_kinds.cpp model_versions.cpp batch_call.cpp additions.cpp added_rules.cpp
          explanation_step.cpp addition_service.cpp added_result.cpp loaded_versions.cpp name_trainer.cpp result_findings.cpp
          cache_privacy.cpp classifier_api.cpp
  LIBRARIES troupe_cluster troupe_actors_breaker troupe_actors_cache troupe_actors_coordinator troupe_actors_deadlines
            troupe_actors_worker troupe_forwarding_proto troupe_stages troupe_protobuf troupe_wire troupe_cache_io troupe_core_ingest troupe_core_formats
            troupe_core_explanation troupe_core_assessment troupe_finding_reporter nlohmann_json::nlohmann_json)
troupe_embed(troupe_discovery troupe::detail::discovery_page_files
  page/discover.html page/discover.css page/discover.js page/explanation.js page/hex_view.js page/order_graph.js)
add_subdirectory(cli)
