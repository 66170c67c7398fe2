troupe_core_library(trees
  SOURCES contributions.cpp ensemble.cpp leaf_table.cpp lightgbm_text.cpp row_table.cpp tree.cpp xgboost_json.cpp
  LIBRARIES troupe_tables spdlog::spdlog nlohmann_json::nlohmann_json)
