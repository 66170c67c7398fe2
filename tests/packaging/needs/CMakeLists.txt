# Writes needs.txt: each component and library of commands, followed by the packages without which it cannot be linked.
cmake_minimum_required(VERSION 3.22)
project(needs LANGUAGES CXX)

include(${ROOT}/cmake/components.cmake)
foreach(package IN LISTS troupe_packages)
  set(CMAKE_DISABLE_FIND_PACKAGE_${package} TRUE)  # so that no optional link is made
endforeach()
add_subdirectory(${ROOT} troupe EXCLUDE_FROM_ALL)

file(WRITE ${PROJECT_BINARY_DIR}/needs.txt "")
list(TRANSFORM troupe_components APPEND _commands OUTPUT_VARIABLE commands)
foreach(name IN LISTS troupe_components commands)
  if(TARGET troupe_${name})
    troupe_packages_of(packages troupe_${name})
    list(JOIN packages " " packages)
    file(APPEND ${PROJECT_BINARY_DIR}/needs.txt "${name} ${packages}\n")
  endif()
endforeach()
