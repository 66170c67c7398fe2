troupe_program(call-scaling SOURCES scaling.cpp LIBRARIES troupe_runtime)

# For instructions.py. They are built only on request, since they need the headers of valgrind.
troupe_program(call-workloads SOURCES workloads.cpp LIBRARIES troupe_rollouts troupe_tracing troupe_cluster troupe_pipelines
  troupe_order_proto)
troupe_program(actor-workloads SOURCES actors.cpp LIBRARIES troupe_runtime troupe_tracing protobuf::libprotobuf)
add_library(slow_clock MODULE slow_clock.cpp)
set_target_properties(slow_clock PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/lib)
set_target_properties(call-workloads actor-workloads slow_clock PROPERTIES EXCLUDE_FROM_ALL TRUE)
