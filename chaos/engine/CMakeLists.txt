troupe_library(troupe_simulated_network SOURCES network/simulated_network.cpp LIBRARIES troupe_messages)

# Faults, scenarios, the simulated node, and the verdict on a run. It knows no module.
troupe_actor_library(troupe_chaos_engine
  SOURCES faults/byzantine.cpp faults/cascade.cpp faults/clock_jump.cpp faults/clock_skew.cpp faults/corruption.cpp
          faults/cpu_spike.cpp faults/crash.cpp faults/disk_full.cpp faults/duplication.cpp faults/fault.cpp
          faults/hang.cpp faults/latency.cpp faults/loss.cpp faults/memory_leak.cpp faults/node_crash.cpp
          faults/operator_order.cpp faults/partition.cpp faults/pause.cpp faults/reordering.cpp faults/slow_disk.cpp
          faults/impatient_caller.cpp faults/overload.cpp faults/poison_request.cpp faults/process_fault.cpp
          faults/clock_step.cpp faults/store_failover.cpp faults/sick_worker.cpp simulator/simulated_worker.cpp
          faults/store_garbage.cpp faults/store_stall.cpp history/run_history.cpp history/sometimes.cpp runner/heap.cpp
          runner/node_options.cpp runner/scenario_runner.cpp runner/schedule.cpp runner/simulate.cpp runner/watcher.cpp
          scenario/scenario_reader.cpp scenario/scenario_writer.cpp scenario/yaml_fields.cpp simulator/node_counters.cpp
          simulator/service_gate.cpp simulator/simulated_node.cpp simulator/simulated_port.cpp
          simulator/simulated_thread.cpp simulator/simulated_world.cpp simulator/simulation.cpp swarm/coverage.cpp
          swarm/swarm.cpp system/fault_target.cpp system/selector.cpp system/system_under_test.cpp
          verdict/invariants.cpp verdict/supervision_rules.cpp verdict/verdict.cpp world/decorated_actors.cpp
          world/fault_injector.cpp world/faulty_channel.cpp world/injected_fault.cpp world/lifecycle_record.cpp
          world/open_jobs.cpp verdict/caller_invariants.cpp verdict/caller_view.cpp simulator/begun_requests.cpp
  LIBRARIES troupe_runtime troupe_linearizability troupe_simulated_network yaml-cpp)
