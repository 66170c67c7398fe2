# Tries the program `troupe` with what its operators use: signals, TLS, Chromium, Prometheus, systemd's checks, logrotate,
# man and an OpenAPI validator. The tests run in the build folder, where their npm packages are.
add_test(NAME operations.npm_packages
  COMMAND sh ${PROJECT_SOURCE_DIR}/tests/integration/exports/install.sh ${CMAKE_CURRENT_SOURCE_DIR} ${CMAKE_CURRENT_BINARY_DIR})
set_tests_properties(operations.npm_packages PROPERTIES FIXTURES_SETUP operations_packages LABELS integration)
foreach(subject models explanations canary openapi signals tools page findings_page on_call cluster cluster_port kubernetes redis repeats)
  add_test(NAME operations.${subject} COMMAND node ${CMAKE_CURRENT_SOURCE_DIR}/${subject}_test.mjs)
  set_tests_properties(operations.${subject} PROPERTIES FIXTURES_REQUIRED operations_packages LABELS integration
    ENVIRONMENT "TROUPE_PROGRAM=$<TARGET_FILE:troupe>;TROUPE_SHOP=$<TARGET_FILE:rollouts_test_shop>" TIMEOUT 600 SKIP_RETURN_CODE 77)
endforeach()
set_property(TEST operations.on_call APPEND PROPERTY ENVIRONMENT TROUPE_TRACED_SHOP=$<TARGET_FILE:tracing_test_shop>)
if(NOT TROUPE_SANITIZE)
  add_test(NAME operations.demo COMMAND node ${CMAKE_CURRENT_SOURCE_DIR}/demo_test.mjs)
  set_tests_properties(operations.demo PROPERTIES FIXTURES_REQUIRED "operations_packages;installed_copy" LABELS integration
    ENVIRONMENT TROUPE_PROGRAM=${PROJECT_BINARY_DIR}/user_builds/prefix/bin/troupe TIMEOUT 300 SKIP_RETURN_CODE 77)
endif()
add_test(NAME operations.systemd COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/systemd_test.py)
set_tests_properties(operations.systemd PROPERTIES ENVIRONMENT TROUPE=$<TARGET_FILE:troupe> LABELS integration TIMEOUT 300)
add_test(NAME operations.route_access COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/route_access_test.py)
set_tests_properties(operations.route_access PROPERTIES ENVIRONMENT TROUPE=$<TARGET_FILE:troupe> LABELS integration TIMEOUT 300)

troupe_executable(throwing_node SOURCES throwing_node.cpp LIBRARIES troupe_cli)
add_test(NAME operations.secrets COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/secrets_test.py)
set_tests_properties(operations.secrets PROPERTIES ENVIRONMENT TROUPE=$<TARGET_FILE:throwing_node> LABELS integration TIMEOUT 600)

# Debian's Python has NumPy.
add_test(NAME operations.serve COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/serve_test.py)
set_tests_properties(operations.serve PROPERTIES ENVIRONMENT TROUPE=$<TARGET_FILE:troupe> LABELS integration TIMEOUT 300)
add_test(NAME operations.serve_workers COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/serve_workers_test.py)
set_tests_properties(operations.serve_workers PROPERTIES ENVIRONMENT TROUPE=$<TARGET_FILE:troupe> LABELS integration TIMEOUT 300)
add_test(NAME operations.serve_handlers COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/serve_handlers_test.py)
set_tests_properties(operations.serve_handlers PROPERTIES LABELS integration TIMEOUT 300
  ENVIRONMENT "TROUPE=$<TARGET_FILE:troupe>;PYTHONPATH=${PROJECT_SOURCE_DIR}/runtime/python")
add_test(NAME operations.serve_versions COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/serve_versions_test.py)
set_tests_properties(operations.serve_versions PROPERTIES ENVIRONMENT TROUPE=$<TARGET_FILE:troupe> LABELS integration TIMEOUT 600)
add_test(NAME operations.serve_projects COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/serve_projects_test.py)
set_tests_properties(operations.serve_projects PROPERTIES ENVIRONMENT TROUPE=$<TARGET_FILE:troupe> LABELS integration TIMEOUT 300)
