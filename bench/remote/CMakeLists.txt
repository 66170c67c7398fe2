# These are built only on request, since they need the headers of valgrind. All get the same options and allocator.
troupe_program(remote-troupe SOURCES troupe.cpp LIBRARIES troupe_cluster protobuf::libprotobuf)
troupe_program(remote-stored SOURCES stored.cpp LIBRARIES troupe_cluster protobuf::libprotobuf SQLiteCpp)
troupe_program(remote-caf SOURCES caf.cpp LIBRARIES CAF::openssl)
set_target_properties(remote-troupe remote-stored remote-caf PROPERTIES EXCLUDE_FROM_ALL TRUE)
