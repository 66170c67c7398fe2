troupe_actor_library(troupe_known_failures SOURCES known_failures.cpp LIBRARIES troupe_chaos_engine)
troupe_embed(troupe_known_failures troupe::chaos::known_failure_files ../known_failures.txt)
