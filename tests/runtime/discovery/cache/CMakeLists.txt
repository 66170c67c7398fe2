troupe_test(redis_test SOURCES redis_io_test.cpp redis_node_test.cpp
  LIBRARIES troupe_discovery troupe_bench_support LABELS integration)
troupe_test(cache_io_test SOURCES output_file_test.cpp redis_client_test.cpp redis_protocol_test.cpp saved_answers_test.cpp
  LIBRARIES troupe_cache_io)
