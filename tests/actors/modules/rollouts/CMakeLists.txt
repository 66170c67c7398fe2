troupe_test(rollouts_core_test SOURCES plan_test.cpp limits_test.cpp recorder_test.cpp verdict_rates_test.cpp answers_test.cpp workers_test.cpp
  LIBRARIES troupe_core_rollouts TIMEOUT 600)
