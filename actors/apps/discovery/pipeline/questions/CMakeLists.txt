troupe_discovery_core(questions
  SOURCES hint_text.cpp linear_fit.cpp locate.cpp readings.cpp value_series.cpp
          bit_series.cpp bus_locate.cpp path_series.cpp senders.cpp chance_meter.cpp unrelated_readings.cpp
          candidate_choice.cpp candidate_search.cpp compared_group.cpp comparison.cpp contrast.cpp message_classes.cpp
  LIBRARIES troupe_core_encodings troupe_core_parser troupe_core_signals troupe_tables)
