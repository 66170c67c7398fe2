troupe_actor_library(troupe_actors_breaker SOURCES circuit_breaker_actor.cpp
  LIBRARIES troupe_core_resilience troupe_base prometheus-cpp::core)
