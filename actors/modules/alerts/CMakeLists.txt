troupe_core_library(alerts SOURCES alert.cpp metric_window.cpp rule_state.cpp ledger.cpp retry_policy.cpp
  LIBRARIES troupe_xxhash)
