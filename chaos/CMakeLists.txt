# Fault injection: scenarios, faults, simulated and live nodes, and the verdict on a run.
troupe_actor_library(troupe_chaos
  SOURCES
    engine/history/run_history.cpp engine/history/sometimes.cpp
    engine/faults/byzantine.cpp engine/faults/cascade.cpp engine/faults/clock_jump.cpp engine/faults/clock_skew.cpp engine/faults/corruption.cpp
    engine/faults/cpu_spike.cpp engine/faults/crash.cpp engine/faults/disk_full.cpp engine/faults/duplication.cpp engine/faults/fault.cpp engine/faults/hang.cpp
    engine/faults/latency.cpp engine/faults/loss.cpp engine/faults/memory_leak.cpp engine/faults/node_crash.cpp
    engine/faults/operator_order.cpp engine/faults/partition.cpp engine/faults/pause.cpp
    engine/faults/reordering.cpp engine/faults/slow_disk.cpp engine/faults/store_garbage.cpp engine/faults/store_stall.cpp
    engine/system/fault_target.cpp engine/system/selector.cpp engine/system/system_under_test.cpp
    engine/world/decorated_actors.cpp engine/world/fault_injector.cpp engine/world/faulty_channel.cpp engine/world/injected_fault.cpp
    engine/world/lifecycle_record.cpp engine/world/open_jobs.cpp
    discovery/model/answer_model.cpp discovery/model/prediction.cpp selftest/service_model.cpp
    engine/scenario/scenario_reader.cpp engine/scenario/scenario_writer.cpp engine/scenario/yaml_fields.cpp
    engine/simulator/attempt_counts.cpp discovery/simulator/compute_gate.cpp discovery/simulator/cost_table.cpp
    discovery/simulator/links.cpp discovery/simulator/modelled_redis.cpp discovery/simulator/modelled_store.cpp discovery/simulator/node_actors.cpp discovery/simulator/peers.cpp
    engine/simulator/simulated_node.cpp discovery/simulator/simulated_stages.cpp engine/simulator/simulated_world.cpp engine/simulator/simulation.cpp
    engine/simulator/simulated_port.cpp engine/simulator/simulated_thread.cpp
    discovery/live/attached_world.cpp discovery/live/child_node.cpp discovery/live/child_process_world.cpp live/event_loop.cpp live/http_client.cpp
    discovery/live/live_actors.cpp discovery/live/live_jobs.cpp live/live_machine.cpp live/node_process.cpp discovery/live/node_protocol.cpp
    discovery/live/own_process_node.cpp discovery/live/own_process_world.cpp live/small_disk.cpp live/watchdog.cpp
    engine/verdict/invariants.cpp engine/verdict/supervision_rules.cpp engine/verdict/verdict.cpp
    discovery/model/answer_check.cpp discovery/world/clients.cpp discovery/model/contents.cpp engine/runner/heap.cpp discovery/world/lasting_damage.cpp
    engine/runner/node_options.cpp
    discovery/live/run_live.cpp engine/runner/scenario_runner.cpp engine/runner/schedule.cpp engine/runner/simulate.cpp engine/runner/watcher.cpp
    engine/swarm/coverage.cpp engine/swarm/swarm.cpp
  LIBRARIES troupe_discovery troupe_wire troupe_proto yaml-cpp CURL::libcurl nlohmann_json::nlohmann_json)

# The operator and the HTTP clients of simulations. Their code runs for moments only, and would take minutes to optimize.
add_library(troupe_operations OBJECT
  discovery/drills/operations.cpp discovery/drills/node_session.cpp discovery/drills/http_requests.cpp discovery/drills/visitors.cpp
  discovery/drills/inspection.cpp discovery/drills/cache_drills.cpp discovery/drills/stage_drills.cpp discovery/drills/node_drills.cpp
  discovery/drills/http_drills.cpp discovery/drills/objective_drill.cpp discovery/drills/store_drill.cpp discovery/drills/caller_drills.cpp
  discovery/drills/http_input_checks.cpp discovery/drills/http_transfer_checks.cpp
  discovery/drills/route_drill.cpp discovery/drills/settings_drill.cpp discovery/drills/reload_history.cpp
  discovery/drills/connection_history.cpp
  discovery/drills/redis_history.cpp discovery/drills/cache_settings_checks.cpp discovery/drills/warming_history.cpp
  discovery/drills/random_result.cpp
  discovery/drills/budget_drill.cpp discovery/drills/cost_drill.cpp discovery/drills/trial_call_drill.cpp
  discovery/drills/busy_cache_checks.cpp
  discovery/drills/cache_history_drill.cpp discovery/drills/plan_drill.cpp discovery/drills/flight_drill.cpp
  discovery/drills/cache_count_drills.cpp discovery/drills/breaker_window_drill.cpp discovery/drills/admission_drills.cpp
  discovery/drills/rate_limit_drill.cpp discovery/drills/route_request_checks.cpp discovery/drills/route_connection_checks.cpp)
target_link_libraries(troupe_operations PRIVATE troupe_discovery nlohmann_json::nlohmann_json troupe_warnings)
target_compile_options(troupe_operations PRIVATE $<$<NOT:$<CONFIG:Debug>>:-Og>)
target_precompile_headers(troupe_operations REUSE_FROM troupe_conversations)
set_target_properties(troupe_operations PROPERTIES UNITY_BUILD ${TROUPE_UNITY_BUILD} UNITY_BUILD_BATCH_SIZE 5)
target_sources(troupe_chaos PRIVATE $<TARGET_OBJECTS:troupe_operations>)

# The simulation kit for programs (runtime/include/troupe/simulation.hpp).
troupe_actor_library(troupe_simulation
  SOURCES kit/exploration.cpp kit/random_faults.cpp selftest/random_service.cpp
          engine/simulator/service_gate.cpp kit/service_node.cpp kit/service_world.cpp
          kit/simulation_api.cpp cli/chaos_main.cpp cli/explain.cpp selftest/random_group.cpp
          selftest/random_tree.cpp selftest/random_router.cpp selftest/random_supervisor.cpp selftest/random_calls.cpp
          selftest/random_node.cpp selftest/random_call_crashes.cpp selftest/router_model.cpp
          selftest/random_call_values.cpp
          selftest/supervisor_model.cpp selftest/random_reloads.cpp
          selftest/forwarding_model.cpp selftest/random_discovery.cpp
          selftest/random_forwarding.cpp selftest/operated_node.cpp selftest/random_orders.cpp
          selftest/operated_node_checks.cpp
  LIBRARIES troupe_chaos CLI11::CLI11)

add_subdirectory(cluster)

troupe_program(troupe-chaos
  SOURCES cli/main.cpp cli/html.cpp cli/json.cpp cli/run_command.cpp cli/simulate_command.cpp
          cli/request_timeline.cpp cli/summary.cpp cli/swarm_command.cpp cli/table_command.cpp cli/cluster_command.cpp
  LIBRARIES troupe_simulation troupe_cluster_simulation troupe_report CLI11::CLI11 nlohmann_json::nlohmann_json)
# Their local names are also those of other files, so they are not compiled in a group with them.
set_source_files_properties(live/http_client.cpp discovery/live/own_process_node.cpp engine/simulator/simulated_world.cpp discovery/simulator/cost_table.cpp
  PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
