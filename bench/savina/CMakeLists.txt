# Both get the same compiler options, and the allocator of the C library, as a program that embeds Troupe does.
# A test runs the first.
troupe_executable(savina-troupe SOURCES troupe.cpp troupe_applications.cpp LIBRARIES troupe_runtime)
troupe_executable(savina-caf SOURCES caf.cpp LIBRARIES CAF::core Threads::Threads)
set_target_properties(savina-caf PROPERTIES EXCLUDE_FROM_ALL TRUE)
