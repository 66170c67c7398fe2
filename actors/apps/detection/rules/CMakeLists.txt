troupe_core_library(detection_rules
  SOURCES condition.cpp condition_text.cpp flow_bounds.cpp operand_value.cpp rule_file.cpp rule_set.cpp
  LIBRARIES troupe_core_detection_base troupe_discovery_messages troupe_tables troupe_re2 yaml-cpp)
troupe_embed(troupe_core_detection_rules troupe::detection::shipped_rule_files shipped.yaml)
