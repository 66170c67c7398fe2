# Reads, checks and explains the configuration.
troupe_library(troupe_config
  SOURCES keys.cpp module_keys.cpp key_values.cpp units.cpp reader.cpp load.cpp service_keys.cpp objectives.cpp pages.cpp reload.cpp
          worker_counts.cpp removed_keys.cpp
          # The shipped configuration has the keys of these modules, so each program can load them.
          ../store/settings.cpp ../cluster/settings.cpp ../apps/discovery/settings.cpp ../modules/rollouts/settings.cpp
          ../modules/models/settings.cpp
  LIBRARIES troupe_messages troupe_tables troupe_core_sla yaml-cpp)
troupe_own_units(service_keys.cpp)
