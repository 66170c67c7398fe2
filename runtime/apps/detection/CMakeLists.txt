add_subdirectory(input)
add_subdirectory(feedback)

# Inputs without an end: NetFlow over UDP, and topics of Kafka.
troupe_library(troupe_detection_streams
  SOURCES streams/stream_board.cpp streams/flow_stream.cpp streams/topic_stream.cpp streams/netflow_listener.cpp
          streams/stream_list.cpp streams/stream_sink.cpp
  LIBRARIES troupe_detection_input troupe_core_detection_baseline troupe_kafka troupe_pipelines)

# Threat detection as a module of a node.
troupe_actor_library(troupe_detection
  SOURCES settings.cpp live_rules.cpp live_indicators.cpp engine_services.cpp own_forests.cpp followed_logs.cpp stored_past.cpp
          host_data.cpp detection_module.cpp detection_routes.cpp
          active_classifier.cpp past_cipher.cpp past_migration.cpp threat_reports.cpp input_checkpoints.cpp
  LIBRARIES troupe_detection_streams troupe_core_detection_rules troupe_core_detection_indicators troupe_detection_feedback troupe_discovery troupe_finding_reporter
            troupe_pseudonyms OpenSSL::Crypto)
troupe_embed(troupe_detection troupe::detection::page_files page/threats.html page/threats.css page/threats.js)

add_subdirectory(cli)
add_subdirectory(model_cli)
