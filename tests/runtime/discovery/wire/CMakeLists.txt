troupe_test(wire_test SOURCES text_test.cpp discover_body_test.cpp discover_response_test.cpp stored_format_test.cpp
          ${PROJECT_SOURCE_DIR}/tests/actors/apps/discovery/pipeline/parser/random_formats.cpp
  LIBRARIES troupe_wire)
