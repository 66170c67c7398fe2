troupe_core_library(trees
  SOURCES category_column.cpp contributions.cpp ensemble.cpp leaf_table.cpp lightgbm_text.cpp pandas_categories.cpp
          row_cursor.cpp row_table.cpp stored_model.cpp tree.cpp ubjson.cpp xgboost_json.cpp
  LIBRARIES troupe_tables troupe_unicode spdlog::spdlog nlohmann_json::nlohmann_json)

# <troupe/trees.hpp>
troupe_library(troupe_trees SOURCES tree_model.cpp LIBRARIES troupe_core_trees)
