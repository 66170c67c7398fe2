troupe_discovery_core(validator
  SOURCES common_rules.cpp end_rules.cpp flow_rules.cpp layout_rules.cpp relation_rules.cpp validator.cpp value_rules.cpp
    start_profile.cpp
  LIBRARIES troupe_core_parser troupe_core_statistics)
