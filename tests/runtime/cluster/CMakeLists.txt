troupe_test(cluster_node_test SOURCES cluster_node_test.cpp tls_test.cpp operating_test.cpp group_commit_test.cpp
  LIBRARIES troupe_cluster)
