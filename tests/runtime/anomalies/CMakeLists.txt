troupe_test(anomalies_test SOURCES watched_node_test.cpp
  LIBRARIES troupe_anomalies troupe_tracing troupe_rollouts troupe_simulation troupe_cluster LABELS chaos TIMEOUT 300)

add_test(NAME anomalies.files COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/files_test.py)
add_test(NAME anomalies.accuracy COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/accuracy.py numenta services tables)
set_tests_properties(anomalies.files anomalies.accuracy PROPERTIES
  ENVIRONMENT TROUPE=$<TARGET_FILE:troupe> LABELS integration TIMEOUT 600)
set_tests_properties(anomalies.accuracy PROPERTIES LABELS data SKIP_RETURN_CODE 77)
