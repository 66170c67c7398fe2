# Counts the answers that came in time, and compares them with the deadline objective.
troupe_discovery_core(deadlines SOURCES compliance_window.cpp)

troupe_actor_library(troupe_actors_deadlines SOURCES sla_monitor_actor.cpp
  LIBRARIES troupe_core_deadlines troupe_base prometheus-cpp::core)
