# Converts results to Protobuf and JSON, and request bodies to plain values. Only these files
# include generated code.
troupe_library(troupe_wire
  SOURCES discover_response.cpp response_to_proto.cpp findings_to_proto.cpp format_to_proto.cpp stored_format.cpp discover_body.cpp request_values.cpp
          details_to_proto.cpp exports.cpp
  LIBRARIES troupe_discovery_messages troupe_proto troupe_core_formats troupe_core_parser troupe_protobuf_limits)
target_compile_definitions(troupe_wire PRIVATE TROUPE_VERSION="${PROJECT_VERSION}")
