# The Open Inference Protocol for the models of the module "serving".
troupe_actor_library(troupe_inference SOURCES model_front.cpp rest_routes.cpp grpc_routes.cpp
  LIBRARIES troupe_core_inference troupe_serving troupe_grpc)
