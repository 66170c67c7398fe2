# From files and interfaces to the payloads of packets: captures, link and IP layers, tunnels, reassembly.
troupe_core_library(address SOURCES address.cpp)
troupe_core_library(leftovers SOURCES leftovers.cpp LIBRARIES troupe_tables)

troupe_core_library(packets
  SOURCES pcap_file.cpp pcapng_file.cpp btsnoop_file.cpp interface_capture.cpp
          link_type.cpp link_layer.cpp ip_layer.cpp tunnels.cpp device_links.cpp bluetooth.cpp duplicate_filter.cpp
          packet_decoder.cpp fragments.cpp tcp_stream.cpp service.cpp
  LIBRARIES troupe_core_address troupe_core_input_file troupe_pcap troupe_xxhash)
