# What rests on the server of gRPC: streaming methods as pipelines, and the module with health checks and reflection.
troupe_actor_library(troupe_grpc_pipelines SOURCES call_table.cpp folded_response.cpp LIBRARIES troupe_grpc troupe_pipelines)
troupe_actor_library(troupe_grpc_services SOURCES reflection.cpp grpc_module.cpp
  LIBRARIES troupe_grpc troupe_runtime troupe_health_proto troupe_reflection_alpha_proto)
