foreach(folder rollouts tracing anomalies alerts kafka models serving inference jobs learning privacy discovery detection assessment)
  add_subdirectory(${folder})
endforeach()
