troupe_test(service_test SOURCES service_test.cpp service_failures_test.cpp group_test.cpp module_test.cpp caf_test.cpp service_worker_actor_test.cpp
  service_node_test.cpp guarantees_test.cpp call_threads_test.cpp isolation_test.cpp worker_care_test.cpp process_streams_test.cpp container_test.cpp
  key_lanes_test.cpp hot_keys_test.cpp quick_calls_test.cpp residents_test.cpp move_only_callbacks_test.cpp
  LIBRARIES troupe_runtime)
troupe_executable(isolated_shop SOURCES isolated_shop.cpp LIBRARIES troupe_runtime)
add_dependencies(service_test isolated_shop)
troupe_test(operated_node_test SOURCES operated_node_test.cpp service_routes_test.cpp
  LIBRARIES troupe_cluster troupe_grpc troupe_traffic_proto)
troupe_test(local_keys_test SOURCES local_keys_test.cpp key_parts_test.cpp remembered_requests_test.cpp LIBRARIES troupe_runtime)
troupe_test(actor_lives_test SOURCES actor_lives_test.cpp LIBRARIES troupe_runtime)
troupe_test(drawn_threads_test SOURCES drawn_threads_test.cpp loop_parts_test.cpp LIBRARIES troupe_runtime)
troupe_test(virtual_service_test SOURCES service_parts_test.cpp service_requests_test.cpp group_members_test.cpp
  service_workers_test.cpp tasks_and_actors_test.cpp service_combinations_test.cpp coroutine_test.cpp cancellation_test.cpp
  call_path_test.cpp batches_test.cpp worker_pool_test.cpp may_have_run_test.cpp stream_test.cpp accepted_work_test.cpp
  member_telemetry_test.cpp compute_gate_test.cpp output_gate_test.cpp sends_test.cpp
  LIBRARIES troupe_runtime)
