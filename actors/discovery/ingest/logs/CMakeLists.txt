# From the lines of logs, dumps and exports to bytes with directions and times.
troupe_discovery_core(logs
  SOURCES log_parser.cpp notation.cpp line_marks.cpp byte_joiner.cpp json_line.cpp hex_log.cpp offset_dump.cpp can_log.cpp
          csv_table.cpp sigrok_log.cpp tshark_json.cpp
  LIBRARIES troupe_re2 nlohmann_json::nlohmann_json)
