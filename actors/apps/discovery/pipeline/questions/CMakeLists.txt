troupe_discovery_core(questions
  SOURCES compare.cpp hint_text.cpp linear_fit.cpp locate.cpp readings.cpp value_series.cpp
          conditional_states.cpp bit_series.cpp bus_locate.cpp path_series.cpp senders.cpp
          chance_meter.cpp unrelated_readings.cpp
  LIBRARIES troupe_core_encodings troupe_core_parser troupe_core_signals troupe_tables)
