troupe_test(resilience_test
  SOURCES monotonic_time_test.cpp slot_table_test.cpp call_window_test.cpp failure_baseline_test.cpp
          circuit_breaker_test.cpp circuit_breaker_half_open_test.cpp unresponsive_dependency_test.cpp
          circuit_breaker_property_test.cpp retry_budget_test.cpp retry_backoff_test.cpp token_bucket_test.cpp
          rate_limiter_test.cpp bulkhead_test.cpp gradient_limit_test.cpp admission_test.cpp admission_overload_test.cpp
          admission_property_test.cpp overload_gate_test.cpp
          admission_model_test.cpp circuit_breaker_model_test.cpp limits_model_test.cpp
  LIBRARIES troupe_core_resilience)
# Millions of events, which take minutes with sanitizers.
troupe_test(overload_simulation_test SOURCES overload_simulation_test.cpp LIBRARIES troupe_core_resilience LABELS chaos)
