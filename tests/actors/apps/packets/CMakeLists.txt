# Most of these tests look at the packets through `read_capture`.
troupe_test(packets_test SOURCES capture_file_test.cpp layers_test.cpp tcp_stream_test.cpp
  LIBRARIES troupe_core_packets troupe_core_ingest troupe_test_packets)
troupe_test(input_file_test SOURCES input_file_test.cpp leftovers_test.cpp LIBRARIES troupe_core_input_file troupe_core_leftovers troupe_codecs)
