# Flow records that other programs have written: Zeek, Suricata, NetFlow and IPFIX.
troupe_core_library(detection_records
  SOURCES log_fields.cpp flow_log.cpp flow_pairing.cpp netflow_record.cpp netflow_reader.cpp record_file.cpp
  LIBRARIES troupe_core_detection_base troupe_tables nlohmann_json::nlohmann_json)
