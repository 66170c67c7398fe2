# Both get the same compiler options and the same allocator. A test runs the first.
troupe_program(savina-troupe SOURCES troupe.cpp LIBRARIES troupe_runtime)
troupe_program(savina-caf SOURCES caf.cpp LIBRARIES CAF::core Threads::Threads)
set_target_properties(savina-caf PROPERTIES EXCLUDE_FROM_ALL TRUE)
