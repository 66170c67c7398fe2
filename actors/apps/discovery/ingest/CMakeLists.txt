# From packets and logs to traffic groups: framing and sampling.
troupe_discovery_core(ingest
  SOURCES input.cpp log_file.cpp header_numbers.cpp sctp_stream.cpp cutter.cpp message_pool.cpp
          group_store.cpp group_build.cpp traffic_builder.cpp log_group.cpp framing_choice.cpp tcp_framing.cpp piece_framer.cpp
          recording.cpp message_folder.cpp group_framing.cpp topic_table.cpp layered_flow.cpp layer_builder.cpp packed_messages.cpp
  LIBRARIES troupe_core_packets troupe_core_input_file troupe_core_carriers troupe_core_frames troupe_core_logs troupe_xxhash)
