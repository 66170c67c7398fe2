#pragma once

#include <troupe/grpc.hpp>

#include <set>
#include <string>

namespace troupe::grpc_services {

/// The full names of the services that have a method on the node of this call.
[[nodiscard]] std::set<std::string> services_of(const grpc_call& call);

/// Serves one call of server reflection, in either version, from the .proto files that the program contains.
void reflect(const grpc_call_ptr& call);

}  // namespace troupe::grpc_services
