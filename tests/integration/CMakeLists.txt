add_subdirectory(exports)
add_subdirectory(operations)
