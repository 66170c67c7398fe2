# Lists of indicators. The evidence of other engines is a part of the pipeline.
troupe_core_library(detection_indicators
  SOURCES indicator.cpp indicator_list.cpp list_text.cpp list_rows.cpp stix_bundle.cpp list_file.cpp indicator_engine.cpp
  LIBRARIES troupe_core_detection troupe_tables nlohmann_json::nlohmann_json)
