# The decision classes alone, then the router in virtual time.
troupe_test(routing_core_test
  SOURCES routing_table_test.cpp worker_incarnations_test.cpp routing_table_property_test.cpp second_attempts_test.cpp job_table_test.cpp
    job_queue_test.cpp worker_set_test.cpp worker_slots_test.cpp hedge_schedule_test.cpp due_queue_test.cpp
    dead_letter_log_test.cpp quarantine_test.cpp lanes_and_limits_test.cpp batch_planner_test.cpp
    load_shedder_test.cpp outlier_detector_test.cpp autoscaler_test.cpp overload_test.cpp
  LIBRARIES troupe_routing_core)
troupe_test(router_actor_test SOURCES router_actor_test.cpp router_inputs_test.cpp
  LIBRARIES troupe_routing troupe_telemetry troupe_virtual_time)
