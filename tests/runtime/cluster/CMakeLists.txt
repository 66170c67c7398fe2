troupe_test(cluster_node_test SOURCES cluster_node_test.cpp tls_test.cpp operating_test.cpp group_commit_test.cpp
  quarantine_test.cpp key_rows_test.cpp store_witness_test.cpp links_test.cpp state_folder_test.cpp
  LIBRARIES nlohmann_json::nlohmann_json troupe_cluster)
