troupe_core_library(trees
  SOURCES contributions.cpp ensemble.cpp leaf_table.cpp lightgbm_text.cpp row_table.cpp tree.cpp xgboost_json.cpp
  LIBRARIES troupe_tables spdlog::spdlog nlohmann_json::nlohmann_json)
set_target_properties(troupe_core_trees PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
