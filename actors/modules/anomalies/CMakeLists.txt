troupe_core_library(anomalies
  SOURCES detector.cpp detector_options.cpp feed_reader.cpp fences.cpp seasons.cpp series_monitor.cpp shape_memory.cpp
          recent_past.cpp signal_tracker.cpp votes.cpp
          anomaly.cpp correlator.cpp escalation.cpp relation_monitor.cpp replay.cpp state_archive.cpp table_scores.cpp)
