# The decision classes alone, then the actors in virtual time, then supervisors and routers on the real scheduler.
troupe_test(supervision_core_test
  SOURCES child_lifecycle_test.cpp child_sequence_test.cpp group_restart_test.cpp orphan_wait_test.cpp
          restart_intensity_test.cpp restart_policy_test.cpp restart_policy_property_test.cpp
          supervision_report_test.cpp child_spec_test.cpp
  LIBRARIES troupe_supervision_core)
troupe_test(supervision_actors_test SOURCES exit_reason_test.cpp supervisor_actor_test.cpp supervisor_heir_test.cpp
  supervisor_protocol_test.cpp supervisor_inputs_test.cpp
  LIBRARIES troupe_supervision troupe_virtual_time)
troupe_test(supervision_integration_test SOURCES supervision_integration_test.cpp
  LIBRARIES troupe_discovery LABELS integration)
