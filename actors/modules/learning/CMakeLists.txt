troupe_core_library(learning
  SOURCES finding.cpp tally.cpp knowledge.cpp thresholds.cpp ranking.cpp patterns.cpp insights.cpp report.cpp
  LIBRARIES troupe_tables troupe_xxhash spdlog::spdlog)
troupe_core_library(learning_import
  SOURCES import/json_record.cpp import/near_members.cpp import/record_lines.cpp import/sarif.cpp
          import/document.cpp import/file_notation.cpp import/finding_file.cpp
  LIBRARIES troupe_core_learning nlohmann_json::nlohmann_json troupe_core_input_file troupe_core_json_reader)
