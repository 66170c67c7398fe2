troupe_test(tracing_test SOURCES simulated_spans_test.cpp trace_files_test.cpp root_cause_test.cpp span_feed_test.cpp brief_calls_test.cpp
  LIBRARIES troupe_tracing_files troupe_simulation troupe_cluster troupe_protobuf LABELS chaos TIMEOUT 600)

troupe_executable(tracing_test_shop SOURCES shop.cpp
  LIBRARIES troupe_tracing_commands troupe_rollouts_commands troupe_alerts troupe_anomalies troupe_cluster troupe_protobuf)

# It runs where the npm packages of tests/integration/operations are.
add_test(NAME tracing.nodes COMMAND node ${CMAKE_CURRENT_SOURCE_DIR}/nodes_test.mjs
  WORKING_DIRECTORY ${PROJECT_BINARY_DIR}/tests/integration/operations)
set_tests_properties(tracing.nodes PROPERTIES FIXTURES_REQUIRED operations_packages LABELS integration TIMEOUT 300
  ENVIRONMENT "TROUPE_PROGRAM=$<TARGET_FILE:troupe>;TROUPE_SHOP=$<TARGET_FILE:tracing_test_shop>")
