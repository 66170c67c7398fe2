# The decision classes of each folder are a library without CAF (troupe_core_<folder>); together they are troupe_core.
add_library(troupe_core INTERFACE)

add_subdirectory(base)
add_subdirectory(resilience)
add_subdirectory(sla)
add_subdirectory(cluster)
add_subdirectory(rollouts)
add_subdirectory(models)
add_subdirectory(discovery)
