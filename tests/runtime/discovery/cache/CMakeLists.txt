troupe_test(redis_test SOURCES redis_io_test.cpp redis_node_test.cpp
  LIBRARIES troupe_discovery troupe_bench_support LABELS integration)
