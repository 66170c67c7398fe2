troupe_test(chaos_test
  SOURCES seeded_rng_test.cpp heap_test.cpp live_test.cpp model_test.cpp scenario_test.cpp simulation_test.cpp verdict_test.cpp
          operations_test.cpp
  LIBRARIES troupe_chaos_services troupe_chaos troupe_chaos_modules)

troupe_test(chaos_scenarios_test
  SOURCES shipped_scenarios_test.cpp
  LIBRARIES troupe_chaos troupe_chaos_services troupe_chaos_modules troupe_known_failures LABELS chaos)

add_test(NAME chaos.clients_see_in_each_scenario_what_the_table_in_the_docs_says
  COMMAND troupe-chaos table --compare ${PROJECT_SOURCE_DIR}/chaos/scenario_results.md)
set_tests_properties(chaos.clients_see_in_each_scenario_what_the_table_in_the_docs_says PROPERTIES LABELS chaos)

troupe_test(live_integration_test
  SOURCES live_integration_test.cpp
  LIBRARIES troupe_chaos troupe_chaos_services troupe_chaos_modules LABELS integration)

# It links no more than a program that tests its services and modules.
troupe_test(simulation_kit_test
  SOURCES simulation_kit_test.cpp process_faults_test.cpp simulated_modules_test.cpp keeper_test.cpp simulated_batches_test.cpp
          simulated_worker_test.cpp simulated_actors_test.cpp
  LIBRARIES troupe_simulation troupe_store LABELS chaos)

troupe_test(simulated_cluster_test SOURCES simulated_cluster_test.cpp operated_cluster_test.cpp troubled_keys_test.cpp
  drawn_services_test.cpp key_history_test.cpp partial_failures_test.cpp listed_keys_test.cpp cluster_readiness_test.cpp
  cluster_actors_test.cpp distant_actors_test.cpp distant_watches_test.cpp last_sends_test.cpp wall_time_test.cpp stored_watches_test.cpp
  streamed_sends_test.cpp
  LIBRARIES troupe_simulation troupe_http_client troupe_cluster troupe_rollouts nlohmann_json::nlohmann_json LABELS chaos)

troupe_test(whole_requests_test SOURCES whole_requests_test.cpp start_hooks_test.cpp LIBRARIES troupe_simulation troupe_cluster LABELS chaos)

troupe_test(linearizability_test SOURCES linearizability_test.cpp LIBRARIES troupe_linearizability)
# For `./dev check porcupine`.
troupe_executable(drawn_histories SOURCES ../engines/porcupine/drawn_histories.cpp LIBRARIES troupe_linearizability)

troupe_test(confinement_test SOURCES confinement_test.cpp detection_inputs_test.cpp
  LIBRARIES troupe_simulation troupe_alerts troupe_assessment troupe_detection troupe_pipelines troupe_privacy troupe_tracing LABELS chaos)

troupe_test(cluster_rounds_test SOURCES cluster_rounds_test.cpp LIBRARIES troupe_cluster_simulation TIMEOUT 600)
add_test(NAME chaos.thirty_simulated_clusters_keep_all_rules COMMAND troupe-chaos cluster --seeds 30)
add_test(NAME chaos.a_simulated_cluster_of_a_hundred_nodes_agrees COMMAND troupe-chaos cluster --scale 100)
set_tests_properties(chaos.thirty_simulated_clusters_keep_all_rules chaos.a_simulated_cluster_of_a_hundred_nodes_agrees
  PROPERTIES LABELS chaos)

add_test(NAME chaos.twenty_random_scenarios_keep_all_rules COMMAND troupe-chaos swarm --seeds 20 --stop-at-failure)
add_test(NAME chaos.random_scenarios_of_plain_services_keep_all_rules
  COMMAND troupe-chaos swarm --workload services --seeds 40 --stop-at-failure)
set_tests_properties(chaos.twenty_random_scenarios_keep_all_rules
  chaos.random_scenarios_of_plain_services_keep_all_rules PROPERTIES LABELS chaos)

add_test(NAME chaos.random_scenarios_keep_all_rules_if_all_calls_are_messages
  COMMAND troupe-chaos swarm --workload services --seeds 20 --stop-at-failure)
set_tests_properties(chaos.random_scenarios_keep_all_rules_if_all_calls_are_messages
  PROPERTIES LABELS chaos ENVIRONMENT TROUPE_PRODUCTION_LOOP=0)

add_test(NAME chaos.all_modules_give_one_hash_for_a_seed
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/all_modules.py $<TARGET_FILE:troupe-chaos> --first 30 --seeds 2 --jobs 1 --minutes 0)
set_tests_properties(chaos.all_modules_give_one_hash_for_a_seed PROPERTIES LABELS chaos)

troupe_executable(live_program SOURCES live_program.cpp LIBRARIES troupe_simulation troupe_cluster)
add_test(NAME chaos.a_program_plays_its_scenarios_on_real_processes
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/live_program_test.py $<TARGET_FILE:live_program>)
set_tests_properties(chaos.a_program_plays_its_scenarios_on_real_processes PROPERTIES LABELS integration TIMEOUT 600 COST 80)

add_subdirectory(callers)
add_subdirectory(check)
add_subdirectory(matrix)
add_subdirectory(models)
add_subdirectory(outbox)
add_subdirectory(programs)
