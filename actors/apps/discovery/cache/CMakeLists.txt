troupe_discovery_core(cache
  SOURCES result_cache.cpp result_codec.cpp result_weight.cpp saved_page.cpp warming.cpp
  LIBRARIES troupe_core_resilience troupe_xxhash)

troupe_actor_library(troupe_actors_cache SOURCES cache_shard_actor.cpp cache_warmer_actor.cpp store_link_actor.cpp
  LIBRARIES troupe_core_cache troupe_base prometheus-cpp::core)
