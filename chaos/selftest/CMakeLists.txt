# Random histories that compare parts of the runtime with models of them: `troupe-chaos swarm --services`.
troupe_actor_library(troupe_selftest
  SOURCES random_group.cpp random_tree.cpp random_router.cpp random_service.cpp random_supervisor.cpp random_calls.cpp
          random_node.cpp random_call_crashes.cpp router_model.cpp random_call_values.cpp supervisor_model.cpp
          random_reloads.cpp forwarding_model.cpp random_discovery.cpp random_forwarding.cpp operated_node.cpp
          random_orders.cpp operated_node_checks.cpp service_model.cpp
  LIBRARIES troupe_simulation troupe_chaos)
