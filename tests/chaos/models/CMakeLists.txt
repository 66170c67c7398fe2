# Random histories that compare a router, a supervisor and the objectives of a node with models of them.
troupe_test(router_and_supervisor_models_test SOURCES router_model.cpp router_test.cpp supervisor_model.cpp supervisor_test.cpp
  LIBRARIES troupe_simulation LABELS chaos)
troupe_test(node_models_test SOURCES budgets_test.cpp objectives_test.cpp LIBRARIES troupe_chaos LABELS chaos)
