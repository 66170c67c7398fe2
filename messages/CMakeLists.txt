# troupe_messages contains plain values and links without CAF. troupe_conversations adds the typed
# actor handles and what CAF must know about them.
troupe_library(troupe_messages
  SOURCES ids.cpp error.cpp failure_rules.cpp objective.cpp breaker_state.cpp hex.cpp number_text.cpp rng.cpp text.cpp
          json_limits.cpp clean_text.cpp output_file.cpp utc_time.cpp idempotency_scope.cpp spare_memory.cpp running_call.cpp large_message.cpp)
# Public headers wait too, and the linker keeps one copy of each template for the program and for Troupe.
target_compile_definitions(troupe_messages INTERFACE ${troupe_steady_waits})

troupe_library(troupe_spans SOURCES span.cpp failure_text.cpp LIBRARIES troupe_messages)

# Base64, percent-encoding, deflate and the tokens of JSON. Their headers are not installed.
troupe_library(troupe_codecs SOURCES codecs/base64.cpp codecs/deflate.cpp codecs/json_scanner.cpp codecs/percent.cpp
  codecs/content_encoding.cpp
  LIBRARIES troupe_messages ZLIB::ZLIB)

# The reader of the tables and small files that people save.
troupe_library(troupe_tables
  SOURCES tables/saved_text.cpp tables/numbers.cpp tables/written_time.cpp tables/times.cpp tables/table.cpp
          tables/series.cpp tables/record_notation.cpp tables/zeek_table.cpp
  LIBRARIES troupe_messages troupe_unistring)

# Names in one Unicode form.
troupe_library(troupe_unicode SOURCES unicode.cpp LIBRARIES troupe_messages troupe_unistring)

# The plain values of protocol discovery.
troupe_library(troupe_discovery_messages
  SOURCES discovery/work.cpp discovery/traffic.cpp discovery/format.cpp discovery/findings.cpp discovery/request.cpp
  LIBRARIES troupe_messages troupe_xxhash)

troupe_library(troupe_conversations SOURCES caf.cpp LIBRARIES troupe_messages CAF::core)

troupe_library(troupe_protobuf_limits SOURCES protobuf_limits.cpp LIBRARIES troupe_messages protobuf::libprotobuf)
troupe_proto_library(troupe_proto messages/discovery)
troupe_proto_library(troupe_forwarding_proto messages/discovery/forwarding)
troupe_proto_library(troupe_cluster_proto messages/cluster)
troupe_proto_library(troupe_otlp_proto messages/tracing/otlp)
troupe_proto_library(troupe_serving_proto messages/serving)
troupe_library(troupe_payload SOURCES payload.cpp LIBRARIES troupe_serving_proto troupe_protobuf_limits)
foreach(protocol health reflection reflection_alpha inference)
  troupe_proto_library(troupe_${protocol}_proto messages/grpc/${protocol})
endforeach()
target_link_libraries(troupe_reflection_alpha_proto PUBLIC troupe_reflection_proto)
troupe_proto_library(troupe_traffic_proto messages/traffic)
target_link_libraries(troupe_traffic_proto PUBLIC troupe_proto)
