# Two programs of plain CAF and a cluster of two, in network namespaces with TLS.
troupe_executable(caf_test_peer SOURCES plain_peer.cpp LIBRARIES CAF::openssl)
target_compile_features(caf_test_peer PRIVATE cxx_std_20)
troupe_executable(caf_test_member SOURCES member.cpp LIBRARIES troupe_bridge troupe_cluster)
add_test(NAME caf.plain_nodes_and_a_cluster COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/trial.py $<TARGET_FILE_DIR:troupe>)
set_tests_properties(caf.plain_nodes_and_a_cluster PROPERTIES LABELS integration TIMEOUT 600 SKIP_RETURN_CODE 77)
