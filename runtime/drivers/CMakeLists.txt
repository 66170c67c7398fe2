foreach(folder store redis cluster)
  add_subdirectory(${folder})
endforeach()
