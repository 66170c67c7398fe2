troupe_test(detection_test
  SOURCES base/base_test.cpp packets/flow_table_test.cpp features/traffic_history_test.cpp
          network/network_test.cpp network/restart_test.cpp
          statistics/statistics_test.cpp statistics/behaviours_test.cpp story_test.cpp vote_test.cpp outside/indicators_test.cpp outside/alerts_test.cpp
  LIBRARIES troupe_core_detection_indicators troupe_core_detection_records troupe_core_detection troupe_core_privacy)
