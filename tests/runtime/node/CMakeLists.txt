troupe_test(node_parts_test
  SOURCES configured_children_test.cpp health_test.cpp inspection_test.cpp job_queues_test.cpp node_core_test.cpp node_lifecycle_test.cpp
          node_process_test.cpp node_reload_test.cpp node_routes_test.cpp node_sequences_test.cpp
          supervision_counters_test.cpp watchdog_test.cpp
  LIBRARIES troupe_runtime troupe_cluster_tls troupe_virtual_time)
