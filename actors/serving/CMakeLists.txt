troupe_core_library(serving SOURCES model_data.cpp tree_scorer.cpp
  LIBRARIES troupe_trees troupe_payload nlohmann_json::nlohmann_json)
