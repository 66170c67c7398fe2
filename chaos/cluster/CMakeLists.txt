# Whole clusters in virtual time, with the decisions and the store of real nodes.
troupe_library(troupe_cluster_simulation
  SOURCES simulated_member.cpp simulated_memory.cpp simulated_cluster.cpp workload.cpp fault_rounds.cpp scale.cpp
  LIBRARIES troupe_cluster_state troupe_simulated_network)
