troupe_core_library(serving SOURCES model_data.cpp tree_scorer.cpp
  LIBRARIES troupe_trees troupe_payload nlohmann_json::nlohmann_json)
troupe_core_library(inference SOURCES inference_request.cpp inference_wire.cpp
  LIBRARIES troupe_inference_proto troupe_payload troupe_codecs nlohmann_json::nlohmann_json)
