troupe_discovery_core(coordinator SOURCES cost_model.cpp discovery_run.cpp cached_answer.cpp fallback.cpp stage_gate.cpp
          stage_calls.cpp request_admission.cpp background_completion.cpp
  LIBRARIES troupe_xxhash troupe_core_resilience)

troupe_actor_library(troupe_actors_coordinator SOURCES coordinator_actor.cpp stage_caller_actor.cpp cache_client_actor.cpp
  LIBRARIES troupe_core_coordinator troupe_core_resilience troupe_base prometheus-cpp::core)
