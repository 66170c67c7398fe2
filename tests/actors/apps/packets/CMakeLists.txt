# Most of these tests look at the packets through `read_capture`.
troupe_test(packets_test SOURCES capture_file_test.cpp layers_test.cpp tcp_stream_test.cpp
  LIBRARIES troupe_core_packets troupe_core_ingest troupe_test_packets)
troupe_test(leftovers_test SOURCES leftovers_test.cpp LIBRARIES troupe_core_leftovers)
