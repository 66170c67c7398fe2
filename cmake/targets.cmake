include(${CMAKE_CURRENT_LIST_DIR}/test_groups.cmake)

# The command line, the reading of settings, reports and self-tests run for moments only, and are on the path of no call.
# They get -O1, which compiles faster. With -O0 the linker could pick their slow copy of a template for all callers.
function(troupe_optimize_less target)
  # With less analysis, GCC suspects uninitialized values inside of std::optional and std::variant.
  target_compile_options(${target} PRIVATE
    "$<$<CONFIG:Release>:-O1;$<$<CXX_COMPILER_ID:GNU>:-Wno-error=maybe-uninitialized>>")
endfunction()

function(troupe_optimize_by_folder target)
  file(RELATIVE_PATH folder ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR})
  if(folder MATCHES "^(runtime|chaos)/(.*/)?(app|cli|config|models|page|report|sla_report|selftest)(/|$)"
     OR folder MATCHES "^chaos/(live|discovery|services)$")
    troupe_optimize_less(${target})
  endif()
endfunction()

# troupe_library(NAME SOURCES a.cpp ... LIBRARIES x ...)
# A static library with our warnings. Its headers are included by their path from the root of the tree.
function(troupe_library name)
  cmake_parse_arguments(arg "" "" "SOURCES;LIBRARIES" ${ARGN})
  add_library(${name} STATIC ${arg_SOURCES})
  target_include_directories(${name} ${troupe_header_kind} PUBLIC
    $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}> $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/runtime/include>
    $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
  target_link_libraries(${name} PUBLIC ${arg_LIBRARIES} PRIVATE $<BUILD_INTERFACE:troupe_warnings>)
  target_compile_features(${name} PUBLIC cxx_std_20)
  troupe_optimize_by_folder(${name})
  # Four files at a time share the headers that they include: a first build takes about half the time.
  set_target_properties(${name} PROPERTIES UNITY_BUILD ${TROUPE_UNITY_BUILD} UNITY_BUILD_BATCH_SIZE 4)
endfunction()

# troupe_core_library(FOLDER SOURCES a.cpp ... LIBRARIES x ...)
# The decision classes of one folder of actors/: they link without CAF. Joined into troupe_core.
function(troupe_core_library folder)
  troupe_library(troupe_core_${folder} ${ARGN})
  target_link_libraries(troupe_core_${folder} PUBLIC troupe_messages)
  target_link_libraries(troupe_core INTERFACE troupe_core_${folder})
  if(TROUPE_SANITIZE)  # The presets for sanitizers do not optimize, but tests spend their time in these classes.
    target_compile_options(troupe_core_${folder} PRIVATE -O1)
  endif()
endfunction()

# troupe_executable(NAME SOURCES a.cpp ... LIBRARIES x ...)
function(troupe_executable name)
  cmake_parse_arguments(arg "" "" "SOURCES;LIBRARIES" ${ARGN})
  add_executable(${name} ${arg_SOURCES})
  target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/runtime/include)
  target_link_libraries(${name} PRIVATE ${arg_LIBRARIES} troupe_warnings)
  troupe_optimize_by_folder(${name})
  if(TROUPE_SANITIZE)
    # GCC 12 sees overflows that are none in code that the sanitizers instrument; plain builds still judge them.
    target_compile_options(${name} PRIVATE -Wno-error=stringop-overflow -Wno-error=array-bounds
                                           -Wno-error=maybe-uninitialized -Wno-error=restrict)
    # CAF 0.17 dereferences an empty pointer to no arguments when a lambda is spawned, as tests do (init_fun_factory).
    target_compile_options(${name} PRIVATE -fno-sanitize=null)
  endif()
endfunction()

# troupe_program(NAME SOURCES a.cpp ... LIBRARIES x ...)
# An executable with the allocator of the product. Tests, and whoever embeds the library, keep their own.
function(troupe_program name)
  troupe_executable(${name} ${ARGN})
  if(NOT TROUPE_SANITIZE)
    target_link_libraries(${name} PRIVATE troupe_tcmalloc)
  endif()
endfunction()

# troupe_test(NAME SOURCES a_test.cpp ... LIBRARIES x ... LABELS unit)
# One test program; every test of it becomes a ctest entry. Labels: unit (default), integration, chaos, data, bench-smoke.
function(troupe_test name)
  cmake_parse_arguments(arg "" "TIMEOUT" "SOURCES;LIBRARIES;LABELS" ${ARGN})
  if(NOT arg_LABELS)
    set(arg_LABELS unit)
  endif()
  if(NOT arg_TIMEOUT)
    set(arg_TIMEOUT 120)
  endif()
  troupe_group_tests(sources ${name} ${arg_SOURCES})
  troupe_executable(${name} SOURCES ${sources} LIBRARIES ${arg_LIBRARIES} GTest::gtest_main)
  target_precompile_headers(${name} REUSE_FROM troupe_test_packets)
  target_compile_definitions(${name} PRIVATE TROUPE_SOURCE_DIR="${PROJECT_SOURCE_DIR}"
    TROUPE_BINARY_DIR="${PROJECT_BINARY_DIR}")
  # .ci/run builds the unit tests of these folders only once, with sanitizers. `ctest -L unit` includes them.
  set(core "actors/(base|resilience|sla|discovery/(breaker|cache|coordinator|deadlines))"
           "runtime/(http|interceptors|modules|node|routing|service|supervision)")
  list(JOIN core "|" core)
  set(label ${arg_LABELS})
  if(label STREQUAL unit AND CMAKE_CURRENT_SOURCE_DIR MATCHES "/tests/(${core})$")
    if(NOT TROUPE_BUILD_CORE_TESTS)
      set_target_properties(${name} PROPERTIES EXCLUDE_FROM_ALL TRUE)
      return()
    endif()
    list(APPEND arg_LABELS core)
    set(label unit-core)
  endif()
  if(TROUPE_SANITIZE)
    math(EXPR arg_TIMEOUT "${arg_TIMEOUT} * 5")
  endif()
  foreach(group IN LISTS arg_LABELS)  # `ninja troupe_tests_unit` builds what `ctest -L unit` runs
    if(NOT TARGET troupe_tests_${group})
      add_custom_target(troupe_tests_${group})
    endif()
    add_dependencies(troupe_tests_${group} ${name})
  endforeach()
  include(GoogleTest)
  gtest_discover_tests(${name} DISCOVERY_TIMEOUT 60 PROPERTIES LABELS "${label}" TIMEOUT ${arg_TIMEOUT})
endfunction()

# troupe_actor_library(NAME SOURCES a.cpp ... LIBRARIES x ...)
# A library that sees CAF; all of these share one precompiled header (7 s to make, saves 1.3 s a file).
function(troupe_actor_library name)
  troupe_library(${name} ${ARGN})
  target_link_libraries(${name} PUBLIC troupe_conversations)
  target_precompile_headers(${name} REUSE_FROM troupe_conversations)
endfunction()

# troupe_embed(TARGET FUNCTION FILE...)
# Compiles text files into a library. FUNCTION, a name with its namespace, returns them by their file names as a
# std::map<std::string_view, std::string_view>.
function(troupe_embed target function)
  set(source ${CMAKE_CURRENT_BINARY_DIR}/${target}_files.cpp)
  set(script ${PROJECT_SOURCE_DIR}/cmake/embed.cmake)
  add_custom_command(OUTPUT ${source} DEPENDS ${ARGN} ${script} WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR} VERBATIM
    COMMAND ${CMAKE_COMMAND} -DOUTPUT=${source} -DFUNCTION=${function} "-DFILES=${ARGN}" -P ${script})
  target_sources(${target} PRIVATE ${source})
  set_source_files_properties(${source} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON)
endfunction()

# troupe_proto_library(NAME PATH)
# The code that protoc generates from PATH.proto, included as "PATH.pb.h". The warnings of the project do not apply to it.
function(troupe_proto_library name path)
  set(generated "${PROJECT_BINARY_DIR}/generated/${path}.pb")
  add_custom_command(
    OUTPUT ${generated}.cc ${generated}.h
    COMMAND ${CMAKE_COMMAND} -E make_directory ${PROJECT_BINARY_DIR}/generated
    COMMAND protobuf::protoc --proto_path=${PROJECT_SOURCE_DIR} --cpp_out=${PROJECT_BINARY_DIR}/generated ${path}.proto
    WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
    DEPENDS ${PROJECT_SOURCE_DIR}/${path}.proto protobuf::protoc
    COMMENT "Generating ${path}.pb.{h,cc}"
    VERBATIM)
  add_library(${name} STATIC ${generated}.cc ${generated}.h)
  target_include_directories(${name} SYSTEM PUBLIC $<BUILD_INTERFACE:${PROJECT_BINARY_DIR}/generated>)
  target_compile_options(${name} PRIVATE -w)
  target_link_libraries(${name} PUBLIC protobuf::libprotobuf)
  set_target_properties(${name} PROPERTIES CXX_CLANG_TIDY "" TROUPE_TOOLS protobuf::protoc)
endfunction()
