#pragma once

// The services of gRPC that tools and other programs expect. docs/guides/grpc-services.md is the guide.
//
//   troupe::node node(settings, {troupe::grpc_module()});

#include <troupe/module_definition.hpp>

namespace troupe {

/// The module "grpc", in the target troupe::grpc_services: health checks, and server reflection for all methods
/// of the node. Methods also work without it.
[[nodiscard]] module_definition grpc_module();

/// The module "inference", in the target troupe::inference: the Open Inference Protocol over HTTP and gRPC for the
/// models of "serving", which it needs. Without models it has no routes.
[[nodiscard]] module_definition inference_module();

}  // namespace troupe
