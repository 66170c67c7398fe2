# The parts that a user can ask for, and what each of them needs. An installed copy reads this file, too.
# The packages of a component follow from what its target links, so no second list has to be kept.
include(${CMAKE_CURRENT_LIST_DIR}/dependencies.cmake)

set(troupe_components runtime protobuf grpc store cluster redis bridge rollouts tracing anomalies alerts models jobs discovery kafka detection assessment privacy pseudonyms
  learning retraining serving pipelines dead_letters trees simulation program http_client grpc_client grpc_services grpc_pipelines inference)

# troupe_closure(RESULT TARGET...): these targets, and all that our libraries among them link.
function(troupe_closure result)
  set(open ${ARGN})
  set(found "")
  while(open)  # It takes a whole level at a time, since each command of CMake is slow.
    list(TRANSFORM open REPLACE "^\\$<[A-Z_]+:(.*)>$" "\\1")  # such as $<LINK_ONLY:x>
    list(REMOVE_DUPLICATES open)
    list(REMOVE_ITEM open "" ${found})
    list(APPEND found ${open})
    list(FILTER open INCLUDE REGEX "^troupe(_|::)")
    set(next "")
    foreach(library IN LISTS open)
      if(TARGET ${library})
        get_property(linked TARGET ${library} PROPERTY LINK_LIBRARIES)
        get_property(passed_on TARGET ${library} PROPERTY INTERFACE_LINK_LIBRARIES)
        get_property(tools TARGET ${library} PROPERTY TROUPE_TOOLS)
        list(APPEND next ${linked} ${passed_on} ${tools})
      endif()
    endforeach()
    set(open ${next})
  endwhile()
  set(${result} ${found} PARENT_SCOPE)
endfunction()

# troupe_libraries_of(RESULT TARGET...): those of the closure that this project builds and installs.
function(troupe_libraries_of result)
  troupe_closure(linked ${ARGN})
  list(FILTER linked INCLUDE REGEX "^troupe_")
  list(REMOVE_ITEM linked troupe_warnings)
  set(libraries "")
  foreach(library IN LISTS linked)
    if(TARGET ${library})
      get_target_property(imported ${library} IMPORTED)
      if(NOT imported)
        list(APPEND libraries ${library})
      endif()
    endif()
  endforeach()
  set(${result} ${libraries} PARENT_SCOPE)
endfunction()

# troupe_packages_of(RESULT TARGET...): the packages that these targets need.
function(troupe_packages_of result)
  troupe_closure(linked ${ARGN})
  set(needed "")
  foreach(package IN LISTS troupe_packages)
    foreach(target IN LISTS troupe_${package}_TARGETS)
      if(target IN_LIST linked AND NOT package IN_LIST needed)
        list(APPEND needed ${package})
      endif()
    endforeach()
  endforeach()
  set(${result} ${needed} PARENT_SCOPE)
endfunction()

# troupe_missing_text(RESULT USER PACKAGE...): what to tell the user if some of these were not found, or else nothing.
function(troupe_missing_text result user)
  set(names "")
  set(debian "")
  foreach(package IN LISTS ARGN)
    if(troupe_${package}_MISSING)
      if(troupe_${package}_FIND MATCHES "^([0-9.]+);EXACT")
        list(APPEND names "${package} ${CMAKE_MATCH_1} (no other version)")
      else()
        list(APPEND names ${package})
      endif()
      string(APPEND debian " ${troupe_${package}_DEBIAN}")
    endif()
  endforeach()
  list(JOIN names ", " names)
  set(${result} "" PARENT_SCOPE)
  if(names)
    set(${result} "${user} needs ${names}, which CMake did not find. On Debian: apt-get install${debian}" PARENT_SCOPE)
  endif()
endfunction()

# troupe_optional_link(TARGET NAME...): users of the target also link the first of these libraries whose packages they
# have, if any. So a released component gains a feature without needing a further package. The names have no "troupe_".
function(troupe_optional_link target)
  set_target_properties(${target} PROPERTIES TROUPE_OPTIONAL "${ARGN}" EXPORT_PROPERTIES TROUPE_OPTIONAL)
endfunction()

# Makes that choice, once the packages were searched. `prefix` is "troupe_", or "troupe::" in an installed copy.
function(troupe_choose_optional target prefix)
  get_property(names TARGET ${target} PROPERTY TROUPE_OPTIONAL)
  foreach(name IN LISTS names)
    troupe_packages_of(packages ${prefix}${name})
    troupe_missing_text(missing ${name} ${packages})
    if(NOT missing)
      # BUILD_INTERFACE keeps the choice of one machine out of what it installs.
      set_property(TARGET ${target} APPEND PROPERTY INTERFACE_LINK_LIBRARIES $<BUILD_INTERFACE:${prefix}${name}>)
      return()
    endif()
  endforeach()
endfunction()

# Makes it an error to link the target. CMake takes a text that contains "::" for a target, and prints it as not found.
function(troupe_refuse_linking target text)
  set_property(TARGET ${target} PROPERTY INTERFACE_LINK_LIBRARIES "${text}")
endfunction()
