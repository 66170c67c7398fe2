# The tests of this folder.
troupe_test(formats_test
  SOURCES format_diff_test.cpp format_text_test.cpp refine_test.cpp state_machine_test.cpp
          ${PROJECT_SOURCE_DIR}/tests/actors/apps/discovery/pipeline/parser/random_formats.cpp
  LIBRARIES troupe_core_formats)
