# The HTTP server. troupe_http_rules contains its decisions, which need no socket and no thread.
# What servers and clients of gRPC share.
troupe_library(troupe_grpc_wire SOURCES ../grpc/grpc_wire.cpp LIBRARIES troupe_telemetry troupe_codecs)
troupe_library(troupe_http_rules
  SOURCES http_api.cpp http_rules.cpp tokens.cpp access_policy.cpp request_reader.cpp responses.cpp route_table.cpp
          path_pattern.cpp openapi.cpp connection.cpp connection_table.cpp loop_group.cpp server_state.cpp idempotency_key.cpp
          ../grpc/server/http2_connection.cpp ../grpc/server/grpc_stream.cpp ../grpc/server/grpc_channel.cpp
          route_request.cpp ../grpc/server/route_stream.cpp ../grpc/server/http2_head.cpp decompression.cpp stream_heartbeat.cpp
  LIBRARIES troupe_grpc_wire troupe_telemetry troupe_codecs OpenSSL::Crypto nlohmann_json::nlohmann_json
            $<BUILD_INTERFACE:Boost::headers>)
troupe_library(troupe_http
  SOURCES client_socket.cpp handler_runner.cpp http_server.cpp server_config.cpp stream_writer.cpp
  LIBRARIES troupe_http_rules OpenSSL::SSL)
# Routes whose bodies are Protobuf messages. Programs without such routes do not link Protobuf.
troupe_library(troupe_protobuf SOURCES protobuf_api.cpp plain_json_reader.cpp plain_json_writer.cpp
  LIBRARIES troupe_http_rules protobuf::libprotobuf troupe_protobuf_limits troupe_codecs)
# Programs without methods of gRPC do not link nghttp2.
troupe_library(troupe_grpc SOURCES ../grpc/server/grpc_api.cpp ../grpc/server/nghttp2_server.cpp LIBRARIES troupe_protobuf troupe_nghttp2)
# Requests that block.
troupe_library(troupe_http_get SOURCES http_get.cpp transfer.cpp resend_guard.cpp mail.cpp LIBRARIES troupe_http_rules CURL::libcurl)
