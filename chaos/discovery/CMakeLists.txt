# The workload "discovery", in simulated and in live worlds.
troupe_actor_library(troupe_chaos
  SOURCES live/attached_world.cpp live/live_actors.cpp
          live/live_jobs.cpp live/node_protocol.cpp live/own_process_node.cpp live/own_process_world.cpp
          live/run_live.cpp model/answer_check.cpp model/answer_model.cpp model/contents.cpp model/prediction.cpp
          random_scenarios.cpp simulator/attempt_counts.cpp simulator/compute_gate.cpp simulator/cost_table.cpp
          simulator/modelled_redis.cpp simulator/modelled_store.cpp
          simulator/simulated_discovery.cpp simulator/simulated_discovery_node.cpp
          simulator/simulated_stages.cpp workload.cpp world/clients.cpp world/discovery_invariants.cpp
          world/discovery_messages.cpp world/lasting_damage.cpp
  LIBRARIES troupe_chaos_live troupe_discovery troupe_wire troupe_proto nlohmann_json::nlohmann_json)
target_link_libraries(troupe_chaos PRIVATE troupe_http_client)
troupe_own_units(live/own_process_node.cpp simulator/cost_table.cpp)

# The operator and the HTTP clients of simulations.
add_library(troupe_operations OBJECT
  drills/operations.cpp drills/node_session.cpp drills/http_requests.cpp drills/visitors.cpp drills/inspection.cpp
  drills/node_drills.cpp)
target_link_libraries(troupe_operations PRIVATE troupe_discovery nlohmann_json::nlohmann_json troupe_warnings)
set_property(GLOBAL APPEND PROPERTY TROUPE_COMPILED_TARGETS troupe_operations)
target_sources(troupe_chaos PRIVATE $<TARGET_OBJECTS:troupe_operations>)
