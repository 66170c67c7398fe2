# Troupe's own build needs every package. As a subproject, it needs those of the targets that the user links.
include(${CMAKE_CURRENT_LIST_DIR}/components.cmake)

foreach(package IN LISTS troupe_packages)
  troupe_find_package(${package})
endforeach()
troupe_missing_text(missing Troupe ${troupe_packages})
if(missing AND PROJECT_IS_TOP_LEVEL)
  string(REPLACE " apt-get" "\n apt-get" missing "${missing}")  # CMake does not wrap an indented line.
  message(FATAL_ERROR "${missing}")
endif()

# CMake rejects a link to a missing target even in a library that is never built. Only our folders see these stand-ins.
if(NOT TARGET protobuf::protoc)
  add_executable(protobuf::protoc IMPORTED)
  set_target_properties(protobuf::protoc PROPERTIES IMPORTED_LOCATION protoc-NOTFOUND)
endif()
foreach(package IN LISTS troupe_packages)
  foreach(target IN LISTS troupe_${package}_TARGETS)
    if(NOT TARGET ${target})
      add_library(${target} INTERFACE IMPORTED)
    endif()
  endforeach()
endforeach()

if(TROUPE_BUILD_TESTS)
  find_package(GTest REQUIRED)  # libgtest-dev
endif()
