# From files to traffic groups: containers, layers, reassembly, framing, sampling.
troupe_discovery_core(ingest
  SOURCES input.cpp byte_source.cpp pcap_file.cpp pcapng_file.cpp btsnoop_file.cpp log_file.cpp interface_capture.cpp
          link_type.cpp link_layer.cpp ip_layer.cpp tunnels.cpp device_links.cpp bluetooth.cpp duplicate_filter.cpp
          packet_decoder.cpp header_numbers.cpp fragments.cpp tcp_stream.cpp sctp_stream.cpp framing_rule.cpp cutter.cpp
          service.cpp message_pool.cpp group_store.cpp group_build.cpp traffic_builder.cpp log_group.cpp
          unpacking.cpp
  LIBRARIES troupe_core_logs troupe_pcap troupe_xxhash ZLIB::ZLIB troupe_zstd troupe_lzma)
