# Supervision: the decisions (without CAF), and the supervisor that carries them out.
troupe_library(troupe_supervision_core
  SOURCES child_spec.cpp child_lifecycle.cpp child_sequence.cpp restart_policy.cpp supervision_report.cpp
  LIBRARIES troupe_messages troupe_core_resilience)

troupe_actor_library(troupe_supervision
  SOURCES exit_reason.cpp child_actors.cpp child_listeners.cpp supervision.cpp supervisor_state.cpp
  LIBRARIES troupe_supervision_core troupe_base)
