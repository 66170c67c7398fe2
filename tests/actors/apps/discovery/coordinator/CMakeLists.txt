troupe_test(coordinator_test
  SOURCES discovery_run_test.cpp discovery_run_failure_test.cpp confidence_test.cpp cost_model_test.cpp
          cached_answer_test.cpp fallback_test.cpp stage_gate_test.cpp stage_calls_test.cpp request_admission_test.cpp
          background_completion_test.cpp coordinator_actor_test.cpp coordinator_metrics_test.cpp
          coordinator_cache_test.cpp coordinator_background_completion_test.cpp coordinator_breaker_test.cpp
          coordinator_fallback_test.cpp coordinator_stage_call_test.cpp
  LIBRARIES troupe_actors_coordinator)
