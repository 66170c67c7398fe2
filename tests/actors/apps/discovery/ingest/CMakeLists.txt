troupe_test(ingest_test
  SOURCES frame_search_test.cpp framing_test.cpp budget_test.cpp text_test.cpp recorded_test.cpp disorder_test.cpp carriers_test.cpp
          sized_marks_test.cpp
  LIBRARIES troupe_core_ingest troupe_core_parser troupe_test_packets)
troupe_test(ingest_data_test SOURCES data_test.cpp LIBRARIES troupe_core_ingest troupe_test_packets LABELS data)
troupe_test(layers_test SOURCES layers_test.cpp any_carrier_test.cpp carriers/body_buffer_test.cpp carriers/tls_layer_test.cpp
  LIBRARIES troupe_core_ingest troupe_test_packets)
