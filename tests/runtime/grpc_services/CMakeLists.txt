troupe_proto_library(troupe_testing_proto tests/runtime/grpc_services/testing)
troupe_test(grpc_services_test SOURCES streams_test.cpp concurrent_calls_test.cpp keyed_methods_test.cpp
  ../../actors/modules/serving/inference_request_test.cpp
  LIBRARIES troupe_grpc_pipelines troupe_grpc_services troupe_grpc_client troupe_cluster troupe_core_inference troupe_testing_proto)
troupe_executable(interop_server SOURCES interop_server.cpp
  LIBRARIES troupe_grpc_pipelines troupe_grpc_services troupe_testing_proto)
set_target_properties(interop_server PROPERTIES EXCLUDE_FROM_ALL TRUE)  # for `./dev check grpc`
