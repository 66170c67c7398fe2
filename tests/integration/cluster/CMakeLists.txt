# Real processes in network namespaces, with TLS and PostgreSQL. `./dev cluster` runs the same at full length.
troupe_executable(cluster_test_node SOURCES test_node.cpp LIBRARIES troupe_cluster)
foreach(trial "faults;--rounds;5" "churn;--joins;20" "soak;--megabytes;50")
  list(GET trial 0 name)
  add_test(NAME cluster.${name} COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/main.py ${trial} --no-time-limits
    --program-folder $<TARGET_FILE_DIR:troupe>)
  set_tests_properties(cluster.${name} PROPERTIES LABELS integration TIMEOUT 600 SKIP_RETURN_CODE 77)
endforeach()

# For key_trials.py, which only `./dev check` runs.
troupe_executable(key_test_node SOURCES key_node.cpp
  LIBRARIES troupe_cluster troupe_kafka troupe_pipelines troupe_linearizability)
set_target_properties(key_test_node PROPERTIES EXCLUDE_FROM_ALL TRUE)
