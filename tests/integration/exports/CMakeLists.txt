# Checks exported formats with the real tools: the Kaitai Struct compiler (npm), tshark, Scapy and Graphviz.
troupe_library(troupe_export_tools SOURCES device_cases.cpp export_case.cpp kaitai_tool.cpp scapy_tool.cpp tools.cpp tshark_tool.cpp
  ${PROJECT_SOURCE_DIR}/tests/actors/apps/discovery/pipeline/parser/random_formats.cpp
  LIBRARIES troupe_core_ingest troupe_core_formats troupe_core_grammar troupe_core_parser troupe_core_statistics nlohmann_json::nlohmann_json
            GTest::gtest)
target_link_libraries(troupe_export_tools PUBLIC troupe_test_paths)

troupe_test(exports_test SOURCES checksum_test.cpp dot_test.cpp kaitai_test.cpp lua_test.cpp scapy_test.cpp
  LIBRARIES troupe_export_tools LABELS integration TIMEOUT 300)

troupe_test(exports_data_test SOURCES all_protocols_test.cpp
  LIBRARIES troupe_export_tools troupe_core_grammar_training LABELS data TIMEOUT 900)
