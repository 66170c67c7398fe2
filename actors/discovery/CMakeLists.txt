# Protocol discovery: everything that belongs to it and to nothing else.

# troupe_discovery_core(FOLDER SOURCES a.cpp ... LIBRARIES x ...)
# Like troupe_core_library, for decision classes that use the values of discovery.
function(troupe_discovery_core folder)
  troupe_core_library(${folder} ${ARGN})
  target_link_libraries(troupe_core_${folder} PUBLIC troupe_discovery_messages)
endfunction()

add_subdirectory(ingest/logs)
add_subdirectory(ingest)
add_subdirectory(pipeline/statistics)
add_subdirectory(pipeline/grammar)
add_subdirectory(pipeline/grammar_training)
add_subdirectory(pipeline/parser)
add_subdirectory(pipeline/classifier)
add_subdirectory(pipeline/classifier_members)
add_subdirectory(pipeline/validator)
add_subdirectory(pipeline/formats)
add_subdirectory(pipeline/questions)
add_subdirectory(pipeline/worker)
add_subdirectory(cache)
add_subdirectory(coordinator)
add_subdirectory(deadlines)
