# Only `./dev bench peers` builds these. Both get the same compiler options and the same allocator.
troupe_program(peers-troupe SOURCES troupe.cpp LIBRARIES troupe_cluster)
troupe_program(peers-caf SOURCES caf.cpp LIBRARIES CAF::core Threads::Threads)
set_target_properties(peers-troupe peers-caf PROPERTIES EXCLUDE_FROM_ALL TRUE)
