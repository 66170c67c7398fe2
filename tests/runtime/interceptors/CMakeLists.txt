# Interceptors and policies in virtual time, and then with real sockets, nodes and Redis.
troupe_test(interceptors_test SOURCES call_table_test.cpp interceptors_test.cpp limits_test.cpp cache_test.cpp
  LIBRARIES troupe_runtime)
troupe_test(intercepted_nodes_test SOURCES attributes_test.cpp redis_tier_test.cpp stages_test.cpp
  LIBRARIES troupe_discovery troupe_redis LABELS integration)
troupe_test(validate_test SOURCES validators_test.cpp validate_test.cpp LIBRARIES troupe_simulation LABELS chaos)
