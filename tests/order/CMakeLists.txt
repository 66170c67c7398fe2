# ctest reads the file itself, since the tests of GoogleTest are not known before their programs are built.
set_property(DIRECTORY PROPERTY TEST_INCLUDE_FILES ${CMAKE_CURRENT_SOURCE_DIR}/long_tests.cmake)
