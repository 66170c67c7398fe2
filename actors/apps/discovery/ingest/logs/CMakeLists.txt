# From the lines of logs, dumps and exports to bytes with directions and times.
troupe_discovery_core(logs
  SOURCES log_parser.cpp notation.cpp line_marks.cpp byte_joiner.cpp byte_lines.cpp json_line.cpp hex_log.cpp offset_dump.cpp can_log.cpp
          csv_table.cpp sigrok_log.cpp tshark_json.cpp parser_options.cpp encodings.cpp bit_log.cpp base64_log.cpp
          pulse_code.cpp pulse_log.cpp usb_log.cpp line_cells.cpp column_facts.cpp data_columns.cpp data_edges.cpp
          column_layout.cpp column_log.cpp echo_filter.cpp
          csv_layout.cpp hex_doubts.cpp account.cpp clock_form.cpp reader_choice.cpp line_rest.cpp running_account.cpp
          json_entries.cpp json_layout.cpp json_log.cpp late_sender.cpp uart_decoder.cpp level_table.cpp
  LIBRARIES troupe_core_json_reader troupe_core_leftovers troupe_tables troupe_unicode troupe_codecs troupe_re2 nlohmann_json::nlohmann_json)
