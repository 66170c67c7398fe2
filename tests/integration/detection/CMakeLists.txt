# `troupe detect` on files, on real recordings, and live in network namespaces.
add_test(NAME detect.commands COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/commands_test.py)
add_test(NAME detect.busy_server COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/busy_server_test.py)
add_test(NAME detect.shift
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/shift_test.py ${PROJECT_SOURCE_DIR}/../shared/data/threats)
add_test(NAME detect.public_flows
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/public_flows_test.py ${PROJECT_SOURCE_DIR}/../shared/data/reports/flows)
add_test(NAME detect.reported_flows COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/reported_flows_test.py)
add_test(NAME detect.reported_lists COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/reported_lists_test.py)
set_tests_properties(detect.commands detect.busy_server detect.shift detect.public_flows detect.reported_flows detect.reported_lists
  PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77 ENVIRONMENT TROUPE=$<TARGET_FILE:troupe>)
set_tests_properties(detect.shift detect.public_flows PROPERTIES LABELS data)
