# Lists of indicators. The evidence of other engines is a part of the pipeline.
troupe_core_library(detection_indicators
  SOURCES indicator.cpp indicator_table.cpp indicator_list.cpp list_text.cpp list_headings.cpp list_columns.cpp list_table.cpp
          list_rows.cpp policy_zone.cpp stix_pattern.cpp stix_bundle.cpp json_list.cpp list_file.cpp list_lookup.cpp
          indicator_engine.cpp
  LIBRARIES troupe_core_detection troupe_core_input_file troupe_core_leftovers troupe_tables
            troupe_unicode nlohmann_json::nlohmann_json)
