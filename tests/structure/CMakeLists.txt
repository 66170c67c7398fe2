troupe_test(structure_rules_test SOURCES structure_rules.cpp interface_rules.cpp source_tree.cpp structure_rules_test.cpp
  module_rules.cpp module_rules_test.cpp)

# The example is built without sanitizers, so it cannot be linked with libraries that need them.
if(TARGET troupe_runtime AND NOT TROUPE_SANITIZE)
  add_test(NAME embed.the_examples_build_against_an_installed_copy_and_run
    COMMAND ${CMAKE_COMMAND} -DBINARY_DIR=${PROJECT_BINARY_DIR} -DSOURCE_DIR=${PROJECT_SOURCE_DIR}
            -DCOMPILER=${CMAKE_CXX_COMPILER}
            -P ${CMAKE_CURRENT_SOURCE_DIR}/embed_test.cmake)
  set_tests_properties(embed.the_examples_build_against_an_installed_copy_and_run PROPERTIES
    FIXTURES_REQUIRED installed_copy LABELS integration TIMEOUT 900)
endif()

add_test(NAME structure.the_measures_find_cycles_and_sizes COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/measures_test.py)
add_test(NAME structure.no_folders_include_each_other_in_a_cycle COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/measures.py)
set_tests_properties(structure.the_measures_find_cycles_and_sizes structure.no_folders_include_each_other_in_a_cycle
  PROPERTIES LABELS unit TIMEOUT 120)

add_test(NAME structure.dev_check_resumes COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/dev_check_test.py)
add_test(NAME structure.other_machines COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/other_machines_test.py)
set_tests_properties(structure.dev_check_resumes structure.other_machines PROPERTIES LABELS unit)
