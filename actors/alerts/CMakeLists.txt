troupe_core_library(alerts SOURCES alert.cpp metric_window.cpp rule_state.cpp ledger.cpp retry_policy.cpp
  LIBRARIES troupe_xxhash)
troupe_optimize_less(troupe_core_alerts)
set_target_properties(troupe_core_alerts PROPERTIES UNITY_BUILD_BATCH_SIZE 5)
