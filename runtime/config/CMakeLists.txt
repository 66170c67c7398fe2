# Reads, checks and explains the configuration.
troupe_library(troupe_config
  SOURCES keys.cpp cluster_keys.cpp key_values.cpp units.cpp reader.cpp load.cpp service_keys.cpp objectives.cpp pages.cpp reload.cpp
  LIBRARIES troupe_messages troupe_core_sla yaml-cpp)
