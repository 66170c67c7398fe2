# The connection to Redis, for the caches of services and of discovery.
troupe_library(troupe_redis_io SOURCES redis_client.cpp redis_io.cpp redis_security.cpp
  LIBRARIES troupe_messages troupe_net troupe_hiredis Threads::Threads)
# Only this file may see the names and macros of hiredis.
troupe_own_units(redis_io.cpp)

troupe_actor_library(troupe_redis SOURCES redis_module.cpp key_removal.cpp LIBRARIES troupe_redis_io troupe_runtime)
