# What live runs need: real time, processes, sockets, and a watchdog that lifts their faults.
troupe_actor_library(troupe_chaos_processes
  SOURCES child_node.cpp event_loop.cpp live_machine.cpp loopback.cpp node_process.cpp small_disk.cpp watchdog.cpp
  LIBRARIES troupe_chaos_engine)

if(TARGET troupe_discovery)
  add_library(troupe_chaos_live INTERFACE)
  target_link_libraries(troupe_chaos_live INTERFACE troupe_chaos_processes CURL::libcurl)
endif()
