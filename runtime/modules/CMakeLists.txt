foreach(folder rollouts tracing anomalies alerts kafka models serving inference jobs learning privacy)
  add_subdirectory(${folder})
endforeach()
