troupe_core_library(anomalies
  SOURCES detector.cpp detector_options.cpp feed_reader.cpp fences.cpp seasons.cpp series_monitor.cpp shape_memory.cpp
          signal_tracker.cpp votes.cpp
          anomaly.cpp correlator.cpp escalation.cpp relation_monitor.cpp replay.cpp state_archive.cpp table_scores.cpp)
# The first batch is all that a point passes, so that the compiler can inline it.
set_target_properties(troupe_core_anomalies PROPERTIES UNITY_BUILD_BATCH_SIZE 9)
