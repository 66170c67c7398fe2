add_subdirectory(exports)
add_subdirectory(operations)
add_subdirectory(cluster)
add_subdirectory(inference)
