# These are built only on request. All get the same compiler options and the same allocator.
troupe_program(peers-troupe SOURCES troupe.cpp LIBRARIES troupe_runtime)
troupe_program(peers-caf SOURCES caf.cpp LIBRARIES CAF::core Threads::Threads)
troupe_program(peers-streams SOURCES streams.cpp LIBRARIES troupe_pipelines)
set_target_properties(peers-troupe peers-caf peers-streams PROPERTIES EXCLUDE_FROM_ALL TRUE)
