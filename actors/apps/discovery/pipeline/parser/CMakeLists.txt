troupe_discovery_core(parser
  SOURCES ber.cpp checksum_catalogue.cpp checksum_code.cpp checksums.cpp escapes.cpp export_text.cpp format_check.cpp
    kaitai_checksum.cpp kaitai_export.cpp kaitai_parts.cpp kaitai_selection.cpp lua_export.cpp lua_registration.cpp
    lua_runtime.cpp lua_values.cpp message_reader.cpp message_reader_parts.cpp numbers.cpp parse_all.cpp
    parse_tree.cpp parser.cpp scapy_export.cpp scapy_parts.cpp scapy_runtime.cpp selection.cpp)
troupe_own_units(scapy_export.cpp)
