troupe_test(discovery_parts_test
  SOURCES ingress_actor_test.cpp answer_cache_test.cpp request_dispatcher_test.cpp shard_page_test.cpp discovery_health_test.cpp
          discover_call_test.cpp discovery_routes_test.cpp discovery_tree_test.cpp branch_settings_test.cpp cache_settings_test.cpp
          discovery_module_test.cpp module_overload_test.cpp module_cache_test.cpp node_parts_test.cpp cache_combinations_test.cpp
          discover_parameters_test.cpp module_variants_test.cpp repeated_request_test.cpp
  LIBRARIES troupe_discovery troupe_test_packets troupe_virtual_time)
troupe_test(router_test SOURCES router_test.cpp LIBRARIES troupe_discovery troupe_virtual_time)
troupe_test(discovery_node_test
  SOURCES documented_tree_test.cpp process_cache_test.cpp node_stop_test.cpp node_test.cpp node_http_test.cpp
          warming_test.cpp cluster_forwarding_test.cpp
  LIBRARIES troupe_discovery troupe_bench_support LABELS integration)
