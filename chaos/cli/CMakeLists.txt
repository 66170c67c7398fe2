# chaos_main.cpp and explain.cpp belong to the library troupe_simulation.
troupe_program(troupe-chaos
  SOURCES main.cpp html.cpp json.cpp run_command.cpp simulate_command.cpp request_timeline.cpp summary.cpp
          swarm_command.cpp table_command.cpp cluster_command.cpp check_command.cpp
  LIBRARIES troupe_chaos troupe_chaos_services troupe_chaos_modules troupe_cluster_simulation troupe_report CLI11::CLI11
            troupe_chaos_check troupe_chaos_programs troupe_known_failures nlohmann_json::nlohmann_json)
troupe_own_units(request_timeline.cpp)
