#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <unordered_map>

#include "runtime/http/connection_table.hpp"
#include "runtime/http/grpc_channel.hpp"
#include "runtime/http/http2_session.hpp"

namespace troupe::http {

/// What the gRPC connections of a server share.
class grpc_directory {
 public:
  struct address {
    connection_id connection = 0;
    stream_id stream = 0;
  };

  /// Each new connection may flood up to its limits. So after this many have done so in a second, their
  /// address gets no further one until that second is over.
  static constexpr std::uint32_t max_floods_per_second = 10;

  /// Returns null if there is no such method.
  [[nodiscard]] route_ptr find_method(const std::string& path, const route_table& routes) {
    const auto known = methods_.find(path);
    if (known != methods_.end()) return known->second;
    for (const route_ptr& route : routes.all())
      if (route->path == path && is_grpc_route(*route)) return methods_[path] = route;
    return nullptr;
  }

  void count_flood(const std::string& client, time_point now) {
    if (now >= floods_until_) {
      floods_.clear();
      floods_until_ = now + std::chrono::seconds(1);
    }
    ++floods_[client];
  }
  [[nodiscard]] bool has_flooded(const std::string& client, time_point now) const {
    const auto found = floods_.find(client);
    return now < floods_until_ && found != floods_.end() && found->second >= max_floods_per_second;
  }

  std::unordered_map<connection_id, address> calls;  // that hold a slot
  // A `server_io` knows a call at its handler by a number above those of connections.
  connection_id next_call = 1ULL << 63U;

 private:
  std::unordered_map<std::string, route_ptr> methods_;  // that were found so far, by path
  std::unordered_map<std::string, std::uint32_t> floods_;
  time_point floods_until_ = time_point::min();
};

}  // namespace troupe::http
