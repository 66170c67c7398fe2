troupe_test(flow_records_test SOURCES replay_window_test.cpp ../../actors/apps/detection/records/record_file_test.cpp
  ../../actors/apps/detection/records/recording_test.cpp ../../actors/apps/detection/records/log_follower_test.cpp
  ../../actors/apps/detection/records/slices_test.cpp ../../actors/apps/detection/records/tables_test.cpp
  LIBRARIES troupe_core_detection_records troupe_core_detection)

foreach(script checkpoints_test forest_test node_test netflow_test pseudonyms_test records_test registry_test topic_test)
  add_test(NAME detection.${script} COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${script}.py)
  set_tests_properties(detection.${script} PROPERTIES LABELS integration TIMEOUT 1200
    ENVIRONMENT "TROUPE=$<TARGET_FILE:troupe>;PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR}/../kafka:${CMAKE_CURRENT_SOURCE_DIR}/../learning/retraining")
endforeach()
