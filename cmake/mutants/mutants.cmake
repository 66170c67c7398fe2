# troupe_add_mutants(TEST_TARGET FILES a.cpp ... [COUNT 200] [MINIMUM 0.9])
# Adds the target <TEST_TARGET>_mutants. It makes small changes to a copy of the files, and lists those that the test does
# not notice. It fails if the test notices less than the fraction MINIMUM. It needs python3.
function(troupe_add_mutants test)
  cmake_parse_arguments(arg "" "COUNT;MINIMUM" "FILES" ${ARGN})
  if(NOT arg_FILES)
    message(FATAL_ERROR "troupe_add_mutants(${test} FILES ...): name the files that shall be changed")
  endif()
  set(arguments "")
  if(DEFINED arg_COUNT)
    list(APPEND arguments --count ${arg_COUNT})
  endif()
  if(DEFINED arg_MINIMUM)
    list(APPEND arguments --minimum ${arg_MINIMUM})
  endif()
  foreach(file IN LISTS arg_FILES)
    cmake_path(ABSOLUTE_PATH file NORMALIZE)
    list(APPEND arguments ${file})
  endforeach()
  # The copy finds its packages and its compiler as this build does. Changed code may draw warnings.
  string(REPLACE ";" "$<SEMICOLON>" prefixes "${CMAKE_PREFIX_PATH}")
  add_custom_target(${test}_mutants USES_TERMINAL VERBATIM
    COMMAND python3 ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/program_mutants.py --source ${CMAKE_SOURCE_DIR}
            --build ${CMAKE_BINARY_DIR} --target ${test} --program $<TARGET_FILE:${test}>
            "--define=CMAKE_PREFIX_PATH=${prefixes}" --define=troupe_DIR=${troupe_DIR}
            --define=CMAKE_CXX_COMPILER=${CMAKE_CXX_COMPILER} --define=CMAKE_BUILD_TYPE=${CMAKE_BUILD_TYPE}
            "--define=CMAKE_CXX_FLAGS=${CMAKE_CXX_FLAGS} -w" ${arguments})
endfunction()
