# The stored data of every release opens, and the programs and names of the user docs of 0.7.0 work.
# Programs of users are built without sanitizers, so they cannot be linked with libraries that need them.
if(NOT TROUPE_SANITIZE)
  add_test(NAME released.files COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/released_test.py Files)
  add_test(NAME released.sources COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/released_test.py Sources)
  add_test(NAME released.state COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/state_test.py)
  add_test(NAME released.state_0_4 COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/state_0_4_test.py)
  add_test(NAME released.examples COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/examples_test.py)
  add_test(NAME released.names COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/names_test.py)
  add_test(NAME released.version COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/version_test.py)
  set(tests ${PROJECT_SOURCE_DIR}/tests)
  set(environment TROUPE_BINARY_DIR=${PROJECT_BINARY_DIR} CXX=${CMAKE_CXX_COMPILER}
    PYTHONPATH=${tests}/packaging:${tests}/runtime/kafka:${tests}/support)
  set_tests_properties(released.files released.sources released.state released.state_0_4 released.examples
    released.names released.version PROPERTIES LABELS integration TIMEOUT 900 ENVIRONMENT "${environment}")
  set_tests_properties(released.sources released.examples PROPERTIES FIXTURES_REQUIRED installed_copy)
endif()
