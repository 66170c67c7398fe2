troupe_test(parser_test
  SOURCES checksums_test.cpp format_check_test.cpp parse_all_test.cpp parser_property_test.cpp parser_test.cpp
          random_formats.cpp wild_formats.cpp
  LIBRARIES troupe_core_parser)
