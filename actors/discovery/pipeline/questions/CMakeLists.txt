troupe_discovery_core(questions
  SOURCES compare.cpp hint_text.cpp linear_fit.cpp locate.cpp readings.cpp value_series.cpp
          conditional_states.cpp
  LIBRARIES troupe_core_parser troupe_tables)
