# Tests of what modules declare.
troupe_test(modules_test SOURCES module_plan_test.cpp module_settings_test.cpp module_node_test.cpp
  LIBRARIES troupe_runtime)
troupe_test(own_names_test SOURCES own_names_test.cpp LIBRARIES troupe_alerts troupe_program LABELS integration)
troupe_test(modules_program_test SOURCES module_tables_test.cpp program_test.cpp
  LIBRARIES troupe_cluster troupe_store_commands LABELS integration)
