cmake_minimum_required(VERSION 4.4)
# The version is defined in the public header, so that programs can test for it.
file(STRINGS runtime/include/troupe/version.hpp version_lines REGEX "^#define TROUPE_VERSION_[A-Z]+ [0-9]+$")
string(REGEX REPLACE "[^0-9;]+" "" version_numbers "${version_lines}")
list(JOIN version_numbers "." version)
if(SKBUILD AND CMAKE_SOURCE_DIR STREQUAL CMAKE_CURRENT_SOURCE_DIR)
  include(cmake/bundle/require_compiler.cmake)
endif()
project(troupe VERSION ${version} DESCRIPTION "Supervised actors for services that answer in time" LANGUAGES CXX)

list(APPEND CMAKE_MODULE_PATH "${PROJECT_SOURCE_DIR}/cmake")
include(cmake/options.cmake)        # what can be switched, compiler settings, warnings
include(cmake/find_packages.cmake)  # the third-party libraries of cmake/dependencies.cmake
include(cmake/targets.cmake)        # troupe_library, troupe_test, ...

add_subdirectory(messages)
add_subdirectory(actors)
add_subdirectory(runtime)
add_subdirectory(chaos)
if(TROUPE_BUILD_TESTS OR TROUPE_BUILD_BENCH)
  add_subdirectory(bench/support)
  add_subdirectory(bench/forecast)
  add_subdirectory(bench/load)
  add_subdirectory(bench/savina)
endif()
if(TROUPE_BUILD_TESTS OR TROUPE_BUILD_FUZZERS)
  troupe_library(troupe_test_paths SOURCES tests/support/paths.cpp)
  target_compile_definitions(troupe_test_paths PRIVATE
    TROUPE_SOURCE_DIR="${PROJECT_SOURCE_DIR}" TROUPE_BINARY_DIR="${PROJECT_BINARY_DIR}")
endif()
if(TROUPE_BUILD_TESTS)
  enable_testing()
  # The nodes that tests start keep their state in the build folder, and not in that of the user.
  file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/test_state.cmake CONTENT "set(ENV{XDG_STATE_HOME} [[${PROJECT_BINARY_DIR}/state]])\n")
  set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${PROJECT_BINARY_DIR}/test_state.cmake)
  add_subdirectory(tests)
endif()
if(TROUPE_BUILD_BENCH)
  add_subdirectory(bench)
endif()
if(TROUPE_BUILD_FUZZERS OR (TROUPE_BUILD_TESTS AND TROUPE_SANITIZE MATCHES address AND CMAKE_CXX_COMPILER_ID STREQUAL Clang))
  add_subdirectory(tests/fuzz)
endif()
include(cmake/units.cmake)          # units, optimization and precompiled headers of all targets
include(cmake/aliases.cmake)
if(PROJECT_IS_TOP_LEVEL)
  include(cmake/install.cmake)
endif()
