# `./dev check mutants` runs the tool itself.
add_test(NAME mutants.change_the_code_as_their_rules_say COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/mutation_test.py)
set_tests_properties(mutants.change_the_code_as_their_rules_say PROPERTIES LABELS unit TIMEOUT 120)
add_test(NAME mutants.are_found_in_groups_as_they_are_alone COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/group_search_test.py)
set_tests_properties(mutants.are_found_in_groups_as_they_are_alone PROPERTIES LABELS unit TIMEOUT 120)
add_test(NAME mutants.all_listed_bugs_can_be_planted COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/planted_test.py)
set_tests_properties(mutants.all_listed_bugs_can_be_planted PROPERTIES LABELS unit TIMEOUT 120)
