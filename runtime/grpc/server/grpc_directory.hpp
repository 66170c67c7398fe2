#pragma once

#include <cstdint>
#include <string>
#include <unordered_map>
#include <utility>

#include "runtime/grpc/server/grpc_channel.hpp"
#include "runtime/grpc/server/http2_session.hpp"
#include "runtime/http/connection_table.hpp"

namespace troupe::http {

/// What the gRPC connections of an event loop share.
class grpc_directory {
 public:
  struct address {
    connection_id connection = 0;
    stream_id stream = 0;
  };

  /// Returns null if there is no such method.
  [[nodiscard]] route_ptr find_method(const std::string& path, const route_table& routes) {
    const std::size_t revision = routes.revision();
    if (std::exchange(routes_revision_, revision) != revision) methods_.clear();
    const auto known = methods_.find(path);
    if (known != methods_.end()) return known->second;
    for (const route_ptr& route : routes.all())
      if (route->path == path && is_grpc_route(*route)) return methods_[path] = route;
    return nullptr;
  }

  std::unordered_map<connection_id, address> calls;  // that hold a slot
  // A `server_io` knows a call at its handler by a number above those of connections.
  connection_id next_call = 1ULL << 63U;

 private:
  std::unordered_map<std::string, route_ptr> methods_;  // that were found so far, by path
  std::size_t routes_revision_ = 0;                     // of `methods_`
};

}  // namespace troupe::http
