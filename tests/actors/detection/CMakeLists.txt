troupe_test(detection_test
  SOURCES base/base_test.cpp packets/flow_table_test.cpp features/traffic_history_test.cpp
          statistics/statistics_test.cpp vote_test.cpp
  LIBRARIES troupe_core_detection)
