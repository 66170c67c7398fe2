troupe_commands(troupe_detection_commands
  SOURCES detect_commands.cpp input_session.cpp incident_report.cpp story_report.cpp run_detect.cpp run_features.cpp run_train_forest.cpp
          suricata_run.cpp watch_streams.cpp
  LIBRARIES troupe_detection troupe_detection_model_commands troupe_discovery_commands)
