# The other side of the bridge: a program that links nothing of Troupe.
troupe_executable(plain_caf_node SOURCES plain_caf_node.cpp LIBRARIES CAF::openssl)
target_compile_features(plain_caf_node PRIVATE cxx_std_20)

troupe_test(bridge_test SOURCES bridge_test.cpp LIBRARIES troupe_bridge troupe_cluster LABELS integration)
add_dependencies(bridge_test plain_caf_node)
troupe_test(caf_node_test SOURCES held_messages_test.cpp published_actors_test.cpp remote_actors_test.cpp
  LIBRARIES troupe_bridge troupe_cluster LABELS integration)
add_dependencies(caf_node_test plain_caf_node)
