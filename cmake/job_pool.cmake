# Ninja starts only as many compilers and linkers for our targets as fit into the memory, whatever its -j says.

# Lowers the variable `megabytes` to the limits of this process's control groups and of their parents, of version 1 or 2.
# `root` is the folder that has proc/ and sys/.
function(troupe_apply_memory_limits megabytes root)
  set(lowest ${${megabytes}})
  set(groups "")
  if(EXISTS ${root}/proc/self/cgroup)
    file(STRINGS ${root}/proc/self/cgroup groups REGEX "^[0-9]+:(memory)?:/")
  endif()
  foreach(group IN LISTS groups)
    string(REGEX REPLACE "^[^/]+" "" group "${group}")
    string(REPLACE / ";" names "${group}")
    set(path "")
    foreach(name IN LISTS names)  # The first is empty: a container sees its own group as the root.
      string(APPEND path "${name}/")
      foreach(file "${root}/sys/fs/cgroup${path}memory.max" "${root}/sys/fs/cgroup/memory${path}memory.limit_in_bytes")
        if(EXISTS "${file}")
          file(STRINGS "${file}" bytes REGEX "^[0-9]+$")
          if(bytes AND bytes LESS ${lowest}000000)
            math(EXPR lowest "${bytes} / 1000000")
          endif()
        endif()
      endforeach()
    endforeach()
  endforeach()
  set(${megabytes} ${lowest} PARENT_SCOPE)
endfunction()

cmake_host_system_information(RESULT troupe_megabytes QUERY TOTAL_PHYSICAL_MEMORY)
troupe_apply_memory_limits(troupe_megabytes "")
math(EXPR troupe_jobs "${troupe_megabytes} / 2400")  # The largest unit takes 2.2 GB.
if(troupe_jobs LESS 1)
  set(troupe_jobs 1)
endif()
if(NOT CMAKE_JOB_POOL_COMPILE AND NOT CMAKE_JOB_POOLS)  # The user's own pools have precedence.
  set_property(GLOBAL APPEND PROPERTY JOB_POOLS troupe=${troupe_jobs})
  set(CMAKE_JOB_POOL_COMPILE troupe)
  if(NOT CMAKE_JOB_POOL_LINK)
    set(CMAKE_JOB_POOL_LINK troupe)
  endif()
endif()
