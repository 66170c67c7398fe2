troupe_test(validator_test
  SOURCES unfamiliar_test.cpp validator_test.cpp
          ${PROJECT_SOURCE_DIR}/tests/actors/apps/discovery/pipeline/parser/random_formats.cpp
          ${PROJECT_SOURCE_DIR}/tests/actors/apps/discovery/pipeline/parser/wild_formats.cpp
  LIBRARIES troupe_core_validator)

troupe_executable(validator_score SOURCES validator_score.cpp
  LIBRARIES troupe_core_grammar troupe_core_statistics troupe_core_validator troupe_core_grammar_training)
target_link_libraries(validator_score PRIVATE troupe_test_paths)
