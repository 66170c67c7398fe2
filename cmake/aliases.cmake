# Gives a project that has Troupe as a subproject the names that an installed copy has: troupe::runtime for troupe_runtime.
list(TRANSFORM troupe_components PREPEND troupe_ OUTPUT_VARIABLE roots)
foreach(component IN LISTS troupe_components)
  list(APPEND roots troupe_${component}_commands)  # What a module adds to the command line, if anything.
endforeach()
troupe_libraries_of(troupe_public_libraries ${roots})

foreach(library IN LISTS troupe_public_libraries)
  string(REGEX REPLACE "^troupe_" "" name ${library})
  set_target_properties(${library} PROPERTIES EXPORT_NAME ${name})
  troupe_packages_of(packages ${library})
  troupe_missing_text(missing troupe::${name} ${packages})
  if(missing)
    set(library ${library}_unavailable)
    add_library(${library} INTERFACE)
    troupe_refuse_linking(${library} "${missing}")
  endif()
  add_library(troupe::${name} ALIAS ${library})
endforeach()

set(troupe_CONFIG_FOLDER ${PROJECT_SOURCE_DIR}/config CACHE INTERNAL "Where default.yaml and the shipped models are")
include(${CMAKE_CURRENT_LIST_DIR}/mutants/mutants.cmake)
