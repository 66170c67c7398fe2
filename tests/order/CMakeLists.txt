# Sets `result` to the tests that add_test has declared in this folder and below it.
function(troupe_tests_below result folder)
  get_property(tests DIRECTORY ${folder} PROPERTY TESTS)
  get_property(children DIRECTORY ${folder} PROPERTY SUBDIRECTORIES)
  foreach(child IN LISTS children)
    troupe_tests_below(more ${child})
    list(APPEND tests ${more})
  endforeach()
  set(${result} ${tests} PARENT_SCOPE)
endfunction()

troupe_tests_below(scripts ${PROJECT_SOURCE_DIR}/tests)
file(CONFIGURE OUTPUT scripts.cmake CONTENT "set(scripts_TESTS ${scripts})\n")

# ctest reads the files itself, since the tests of GoogleTest are not known before their programs are built.
set_property(DIRECTORY PROPERTY TEST_INCLUDE_FILES ${CMAKE_CURRENT_BINARY_DIR}/scripts.cmake
  ${CMAKE_CURRENT_SOURCE_DIR}/long_tests.cmake ${CMAKE_CURRENT_SOURCE_DIR}/waiting_tests.cmake)
