# libFuzzer targets, built with the preset `fuzz` (clang). Each takes a folder of seeds and, for
# example, -max_total_time=120.

# Instruments a library of this project and those that it depends on, so that the fuzzer sees their branches and errors.
function(troupe_instrument library)
  get_target_property(type ${library} TYPE)
  if(NOT type STREQUAL INTERFACE_LIBRARY)
    target_compile_options(${library} PRIVATE
      -fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer -g1)
  endif()
  get_target_property(linked ${library} INTERFACE_LINK_LIBRARIES)  # NOTFOUND if there are none
  foreach(other IN LISTS linked)
    if(TARGET ${other} AND other MATCHES "^troupe_")
      troupe_instrument(${other})
    endif()
  endforeach()
endfunction()

# troupe_fuzzer(NAME SOURCES a.cpp ... LIBRARIES x ...)
function(troupe_fuzzer name)
  cmake_parse_arguments(arg "" "" "SOURCES;LIBRARIES" ${ARGN})
  troupe_executable(${name} SOURCES ${arg_SOURCES} LIBRARIES ${arg_LIBRARIES})
  target_compile_definitions(${name} PRIVATE TROUPE_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
  target_link_options(${name} PRIVATE -fsanitize=fuzzer,address,undefined)
  foreach(library ${name} ${arg_LIBRARIES})
    if(library MATCHES "^(troupe|fuzz)_")
      troupe_instrument(${library})
    endif()
  endforeach()
endfunction()

troupe_fuzzer(fuzz_capture SOURCES fuzz_capture.cpp LIBRARIES troupe_core_ingest)
troupe_fuzzer(fuzz_jsonl SOURCES fuzz_jsonl.cpp LIBRARIES troupe_core_ingest)
troupe_fuzzer(fuzz_config SOURCES fuzz_config.cpp LIBRARIES troupe_config)
troupe_fuzzer(fuzz_http_body SOURCES fuzz_http_body.cpp LIBRARIES troupe_wire)
troupe_fuzzer(fuzz_stored_result SOURCES fuzz_stored_result.cpp LIBRARIES troupe_core_cache)
troupe_fuzzer(fuzz_saved_page SOURCES fuzz_saved_page.cpp LIBRARIES troupe_core_cache)
troupe_fuzzer(fuzz_format SOURCES fuzz_format.cpp LIBRARIES troupe_wire)
troupe_fuzzer(fuzz_parser SOURCES fuzz_parser.cpp ${PROJECT_SOURCE_DIR}/tests/actors/discovery/pipeline/parser/wild_formats.cpp
  LIBRARIES troupe_core_validator)
troupe_fuzzer(fuzz_grammar_model SOURCES fuzz_grammar_model.cpp LIBRARIES troupe_core_grammar)
troupe_fuzzer(fuzz_traffic_group SOURCES fuzz_traffic_group.cpp LIBRARIES troupe_stages)
troupe_fuzzer(fuzz_http_connection SOURCES fuzz_http_connection.cpp LIBRARIES troupe_http_rules)
troupe_fuzzer(fuzz_tls_connection SOURCES fuzz_tls_connection.cpp LIBRARIES troupe_http)
troupe_fuzzer(fuzz_cluster_peer SOURCES fuzz_cluster_peer.cpp LIBRARIES troupe_cluster_simulation)
troupe_fuzzer(fuzz_inference SOURCES fuzz_inference.cpp LIBRARIES troupe_core_grammar troupe_core_questions troupe_core_validator)
troupe_fuzzer(fuzz_readings SOURCES fuzz_readings.cpp LIBRARIES troupe_core_questions)
