# What live runs need: real time, processes, and a watchdog that lifts their faults.
troupe_actor_library(troupe_chaos_live
  SOURCES event_loop.cpp http_client.cpp live_machine.cpp node_process.cpp small_disk.cpp watchdog.cpp
  LIBRARIES troupe_chaos_engine CURL::libcurl)
troupe_own_units(http_client.cpp)
