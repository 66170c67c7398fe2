# Scores of the program on labelled and made-up protocols. The data and the scorers are outside of the repository.
foreach(script floors questions chance encoding_claims)
  add_test(NAME inference.${script}
    COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${script}.py --troupe $<TARGET_FILE:troupe> --shared ${PROJECT_SOURCE_DIR}/../shared)
  set_tests_properties(inference.${script} PROPERTIES LABELS data SKIP_RETURN_CODE 77 TIMEOUT 600)
endforeach()

add_test(NAME inference.first_example
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/first_example.py --troupe $<TARGET_FILE:troupe>)
set_tests_properties(inference.first_example PROPERTIES LABELS integration TIMEOUT 60)

add_test(NAME inference.reported_inputs COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/reported_inputs.py)
set_tests_properties(inference.reported_inputs PROPERTIES LABELS integration TIMEOUT 300
  ENVIRONMENT "TROUPE=$<TARGET_FILE:troupe>;PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR}/../inputs")

add_test(NAME inference.devices COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/devices.py $<TARGET_FILE:troupe>)
set_tests_properties(inference.devices PROPERTIES LABELS integration TIMEOUT 300)

add_test(NAME inference.first_example_with_discovery_alone
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/first_example.py --troupe $<TARGET_FILE:troupe-discover>)
set_tests_properties(inference.first_example_with_discovery_alone PROPERTIES LABELS integration TIMEOUT 60)

add_test(NAME inference.value_trees COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/value_trees.py $<TARGET_FILE:troupe>)
set_tests_properties(inference.value_trees PROPERTIES LABELS integration TIMEOUT 120)

add_test(NAME inference.experiments COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/experiments.py $<TARGET_FILE:troupe>)
set_tests_properties(inference.experiments PROPERTIES LABELS integration TIMEOUT 120)
