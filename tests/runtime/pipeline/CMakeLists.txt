troupe_test(pipelines_test SOURCES pipeline_test.cpp pipeline_ends_test.cpp pipeline_faults_test.cpp ../../actors/pipelines/flow_test.cpp
  ../../actors/pipelines/partition_ledger_test.cpp ../kafka/replaced_feed_test.cpp pipeline_effects_test.cpp canary_items_test.cpp stored_letters_test.cpp
  LIBRARIES troupe_pipelines troupe_dead_letters troupe_kafka troupe_simulation troupe_cluster troupe_rollouts LABELS chaos)
target_include_directories(pipelines_test PRIVATE ${PROJECT_SOURCE_DIR}/docs/examples)

troupe_executable(scoring_example SOURCES ${PROJECT_SOURCE_DIR}/docs/examples/scoring.cpp
  LIBRARIES troupe_pipelines troupe_kafka troupe_cluster troupe_rollouts)
add_test(NAME pipeline.the_example_scores_a_topic COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/scoring_test.py)
set_tests_properties(pipeline.the_example_scores_a_topic PROPERTIES LABELS integration TIMEOUT 180
  ENVIRONMENT "SCORING=$<TARGET_FILE:scoring_example>;PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/runtime/kafka")
