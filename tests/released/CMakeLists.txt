# Files and programs of released versions, which every later version must open and run.
# Programs of users are built without sanitizers, so they cannot be linked with libraries that need them.
if(NOT TROUPE_SANITIZE)
  foreach(subject Files Sources)
    string(TOLOWER ${subject} name)
    add_test(NAME released.${name} COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/released_test.py ${subject})
    set_tests_properties(released.${name} PROPERTIES LABELS integration TIMEOUT 900
      ENVIRONMENT "TROUPE_BINARY_DIR=${PROJECT_BINARY_DIR};CXX=${CMAKE_CXX_COMPILER}")
  endforeach()
endif()
