troupe_test(grpc_client_test SOURCES grpc_client_test.cpp LIBRARIES troupe_grpc_client troupe_simulation)
# For `./dev check grpc_client`, which starts its server.
troupe_proto_library(troupe_grpc_client_interop_proto tests/engines/grpc_client/interop)
troupe_executable(grpc_client_interop SOURCES ${PROJECT_SOURCE_DIR}/tests/engines/grpc_client/interop_cases.cpp
  LIBRARIES troupe_grpc_client troupe_grpc_client_interop_proto GTest::gtest_main)
set_target_properties(grpc_client_interop troupe_grpc_client_interop_proto PROPERTIES EXCLUDE_FROM_ALL TRUE)
