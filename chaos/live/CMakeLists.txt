# What live runs need: real time, processes, sockets, and a watchdog that lifts their faults.
troupe_actor_library(troupe_chaos_processes
  SOURCES child_node.cpp event_loop.cpp live_machine.cpp loopback.cpp node_process.cpp small_disk.cpp watchdog.cpp
  LIBRARIES troupe_chaos_engine)

if(TARGET troupe_discovery)
  troupe_library(troupe_chaos_live SOURCES http_client.cpp LIBRARIES troupe_chaos_processes CURL::libcurl)
endif()
troupe_own_units(http_client.cpp)
