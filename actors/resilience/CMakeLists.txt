troupe_core_library(resilience SOURCES call_window.cpp failure_baseline.cpp circuit_breaker.cpp retry_budget.cpp
                                    retry_backoff.cpp token_bucket.cpp rate_limiter.cpp bulkhead.cpp
                                    gradient_limit.cpp admission.cpp overload_gate.cpp single_flight.cpp
                                    store_pipeline.cpp)
