# Fault injection: scenarios, faults, simulated and live nodes, and the verdict on a run.
troupe_actor_library(troupe_chaos
  SOURCES
    history/run_history.cpp history/sometimes.cpp
    faults/byzantine.cpp faults/cascade.cpp faults/clock_jump.cpp faults/clock_skew.cpp faults/corruption.cpp
    faults/cpu_spike.cpp faults/crash.cpp faults/disk_full.cpp faults/duplication.cpp faults/fault.cpp faults/hang.cpp
    faults/latency.cpp faults/loss.cpp faults/memory_leak.cpp faults/node_crash.cpp
    faults/operator_order.cpp faults/partition.cpp faults/pause.cpp
    faults/reordering.cpp faults/slow_disk.cpp faults/store_garbage.cpp faults/store_stall.cpp
    system/fault_target.cpp system/selector.cpp system/system_under_test.cpp
    world/decorated_actors.cpp world/fault_injector.cpp world/faulty_channel.cpp world/injected_fault.cpp
    world/lifecycle_record.cpp world/open_jobs.cpp
    model/answer_model.cpp model/prediction.cpp model/service_model.cpp
    scenario/scenario_reader.cpp scenario/scenario_writer.cpp scenario/yaml_fields.cpp
    simulator/attempt_counts.cpp simulator/compute_gate.cpp simulator/cost_table.cpp
    simulator/links.cpp simulator/modelled_redis.cpp simulator/modelled_store.cpp simulator/node_actors.cpp simulator/peers.cpp
    simulator/simulated_node.cpp simulator/simulated_stages.cpp simulator/simulated_world.cpp simulator/simulation.cpp
    simulator/simulated_port.cpp simulator/simulated_thread.cpp
    live/attached_world.cpp live/child_node.cpp live/child_process_world.cpp live/event_loop.cpp live/http_client.cpp
    live/live_actors.cpp live/live_jobs.cpp live/live_machine.cpp live/node_process.cpp live/node_protocol.cpp
    live/own_process_node.cpp live/own_process_world.cpp live/small_disk.cpp live/watchdog.cpp
    verdict/invariants.cpp verdict/supervision_rules.cpp verdict/verdict.cpp
    runner/answer_check.cpp runner/clients.cpp runner/contents.cpp runner/heap.cpp runner/lasting_damage.cpp
    runner/node_options.cpp
    runner/run_live.cpp runner/scenario_runner.cpp runner/schedule.cpp runner/simulate.cpp runner/watcher.cpp
    swarm/coverage.cpp swarm/swarm.cpp
  LIBRARIES troupe_discovery troupe_wire troupe_proto yaml-cpp CURL::libcurl nlohmann_json::nlohmann_json)

# The operator and the HTTP clients of simulations. Their code runs for moments only, and would take minutes to optimize.
add_library(troupe_operations OBJECT
  operations/operations.cpp operations/node_session.cpp operations/http_requests.cpp operations/visitors.cpp
  operations/inspection.cpp operations/cache_drills.cpp operations/stage_drills.cpp operations/node_drills.cpp
  operations/http_drills.cpp operations/objective_drill.cpp operations/store_drill.cpp operations/caller_drills.cpp
  operations/http_input_checks.cpp operations/http_transfer_checks.cpp
  operations/route_drill.cpp operations/settings_drill.cpp operations/reload_history.cpp
  operations/connection_history.cpp
  operations/redis_history.cpp operations/cache_settings_checks.cpp operations/warming_history.cpp
  operations/random_result.cpp
  operations/budget_drill.cpp operations/cost_drill.cpp operations/trial_call_drill.cpp
  operations/busy_cache_checks.cpp
  operations/cache_history_drill.cpp operations/plan_drill.cpp operations/flight_drill.cpp
  operations/cache_count_drills.cpp operations/breaker_window_drill.cpp operations/admission_drills.cpp
  operations/rate_limit_drill.cpp operations/route_request_checks.cpp operations/route_connection_checks.cpp)
target_link_libraries(troupe_operations PRIVATE troupe_discovery nlohmann_json::nlohmann_json troupe_warnings)
target_compile_options(troupe_operations PRIVATE $<$<NOT:$<CONFIG:Debug>>:-Og>)
target_precompile_headers(troupe_operations REUSE_FROM troupe_conversations)
set_target_properties(troupe_operations PROPERTIES UNITY_BUILD ${TROUPE_UNITY_BUILD} UNITY_BUILD_BATCH_SIZE 5)
target_sources(troupe_chaos PRIVATE $<TARGET_OBJECTS:troupe_operations>)

# The simulation kit for programs (runtime/include/troupe/simulation.hpp).
troupe_actor_library(troupe_simulation
  SOURCES services/exploration.cpp services/random_faults.cpp services/random_service.cpp
          services/service_gate.cpp services/service_node.cpp services/service_world.cpp
          services/simulation_api.cpp cli/chaos_main.cpp cli/explain.cpp services/random_group.cpp
          services/random_tree.cpp services/random_router.cpp services/random_supervisor.cpp services/random_calls.cpp
          services/random_node.cpp services/random_call_crashes.cpp services/router_model.cpp
          services/random_call_values.cpp
          services/supervisor_model.cpp services/random_reloads.cpp
          services/forwarding_model.cpp services/random_discovery.cpp
          services/random_forwarding.cpp services/operated_node.cpp services/random_orders.cpp
          services/operated_node_checks.cpp
  LIBRARIES troupe_chaos CLI11::CLI11)

add_subdirectory(cluster)

troupe_program(troupe-chaos
  SOURCES cli/main.cpp cli/html.cpp cli/json.cpp cli/run_command.cpp cli/simulate_command.cpp
          cli/request_timeline.cpp cli/summary.cpp cli/swarm_command.cpp cli/table_command.cpp cli/cluster_command.cpp
  LIBRARIES troupe_simulation troupe_cluster_simulation troupe_report CLI11::CLI11 nlohmann_json::nlohmann_json)
# Their local names are also those of other files, so they are not compiled in a group with them.
set_source_files_properties(live/http_client.cpp live/own_process_node.cpp simulator/simulated_world.cpp simulator/cost_table.cpp
  PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
