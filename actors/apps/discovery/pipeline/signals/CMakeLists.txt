troupe_discovery_core(signals
  SOURCES bit_history.cpp bit_partition.cpp bit_signal.cpp dbc.cpp j1939.cpp signal_roles.cpp signal_search.cpp stated_signals.cpp
  LIBRARIES troupe_core_parser troupe_tables troupe_unicode)
