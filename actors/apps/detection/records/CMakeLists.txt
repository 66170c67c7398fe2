# Flow records that other programs have written: Zeek, Suricata, NetFlow, IPFIX, sFlow and tables.
troupe_core_library(detection_records
  SOURCES log_fields.cpp flow_log.cpp content_rows.cpp exporter_habits.cpp flow_pairing.cpp netflow_record.cpp netflow_reader.cpp record_file.cpp
          copy_filter.cpp flow_columns.cpp log_follower.cpp packed_flow.cpp packet_sample.cpp record_order.cpp
          cloudwatch_export.cpp flow_lines.cpp repeat_filter.cpp slice_joiner.cpp logged_values.cpp zeek_columns.cpp time_zone.cpp
  LIBRARIES troupe_core_detection_base troupe_core_packets troupe_core_leftovers troupe_tables troupe_codecs
            troupe_cctz nlohmann_json::nlohmann_json)
