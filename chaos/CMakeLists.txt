add_subdirectory(engine)
add_subdirectory(linearizability)
add_subdirectory(live)

# The simulation kit for programs (runtime/include/troupe/simulation.hpp). Only it and what it links are installed.
troupe_actor_library(troupe_simulation
  SOURCES kit/defined_workload.cpp kit/exploration.cpp kit/lasting_group.cpp kit/program_node.cpp kit/random_faults.cpp
          kit/service_world.cpp kit/simulated_client.cpp kit/simulation_api.cpp kit/cluster_surroundings.cpp kit/recent_spans.cpp
          kit/http_clients.cpp kit/http_text.cpp kit/live_node.cpp kit/live_run.cpp kit/process_world.cpp
          kit/node_agent.cpp kit/pending_work.cpp kit/rule_verdicts.cpp kit/rule_watch.cpp cli/explain.cpp cli/chaos_main.cpp
  LIBRARIES troupe_chaos_processes troupe_core_tracing troupe_linearizability)
target_link_libraries(troupe_simulation PRIVATE $<BUILD_INTERFACE:CLI11::CLI11>)

if(TARGET troupe_cluster_state)
  add_subdirectory(cluster)
endif()
if(TARGET troupe_discovery)
  add_subdirectory(discovery)
  add_subdirectory(services)
  add_subdirectory(known_failures)
  add_subdirectory(mixed)
  add_subdirectory(programs)
  add_subdirectory(check)
  add_subdirectory(modules)
  add_subdirectory(demo)
  add_subdirectory(cli)
endif()
