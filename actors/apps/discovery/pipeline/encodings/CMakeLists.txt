troupe_discovery_core(encodings
  SOURCES binary_objects.cpp encoded_types.cpp evidence.cpp json_values.cpp layout.cpp layout_search.cpp proto_export.cpp
          protobuf.cpp tag_lists.cpp tagged_objects.cpp value.cpp value_tree.cpp
  LIBRARIES troupe_core_parser nlohmann_json::nlohmann_json)
