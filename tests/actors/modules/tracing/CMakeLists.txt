troupe_test(tracing_core_test SOURCES analysis_test.cpp baseline_test.cpp causes_test.cpp sampling_test.cpp
  LIBRARIES troupe_core_tracing troupe_tracer)
