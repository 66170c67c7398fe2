troupe_test(caller_invariants_test SOURCES caller_invariants_test.cpp caller_scenarios_test.cpp
  LIBRARIES troupe_chaos_mixed troupe_known_failures)
troupe_test(protections_test SOURCES protections_test.cpp LIBRARIES troupe_simulation)
troupe_test(remote_protections_test SOURCES remote_protections_test.cpp remote_streams_test.cpp repetition_test.cpp
  written_options_test.cpp LIBRARIES troupe_simulation troupe_cluster)

add_test(NAME chaos.the_mixed_workload_raises_no_alarm_without_faults
  COMMAND troupe-chaos swarm --workload mixed --seeds 4 --without-faults --stop-at-failure)
add_test(NAME chaos.random_scenarios_of_the_mixed_workload_have_only_known_failures
  COMMAND troupe-chaos swarm --workload mixed --seeds 6 --stop-at-failure)
set_tests_properties(chaos.the_mixed_workload_raises_no_alarm_without_faults
  chaos.random_scenarios_of_the_mixed_workload_have_only_known_failures PROPERTIES LABELS chaos)
