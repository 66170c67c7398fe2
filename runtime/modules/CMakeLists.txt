foreach(folder rollouts tracing anomalies alerts kafka models serving inference jobs learning privacy dead_letters)
  add_subdirectory(${folder})
endforeach()
