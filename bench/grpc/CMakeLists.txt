# Only `./dev bench grpc` and `./dev check grpc_faults` build it.
troupe_program(troupe-grpc-echo SOURCES echo_node.cpp LIBRARIES troupe_runtime troupe_grpc)
set_target_properties(troupe-grpc-echo PROPERTIES EXCLUDE_FROM_ALL TRUE)
# The server of bench/http/door_instructions.py.
troupe_program(troupe-order-echo SOURCES ../http/order_node.cpp LIBRARIES troupe_runtime troupe_grpc troupe_order_proto)
