troupe_test(grammar_test
  SOURCES checksum_search_test.cpp detectors_test.cpp device_formats_test.cpp field_description_test.cpp grammar_model_test.cpp
    grammar_test.cpp inner_parts_test.cpp item_lists_test.cpp network_test.cpp parts_test.cpp
  LIBRARIES troupe_core_formats troupe_core_grammar troupe_core_validator Eigen3::Eigen)
