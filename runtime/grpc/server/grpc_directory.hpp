#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <unordered_map>
#include <utility>

#include "runtime/grpc/server/grpc_channel.hpp"
#include "runtime/grpc/server/http2_session.hpp"
#include "runtime/http/connection_table.hpp"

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
  /// Of one address. Many connections can fill the event loop while each stays below its own limit.
  static constexpr std::uint32_t max_resets_per_second = 3000;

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

  void count_flood(const std::string& client, time_point now) { ++counts_of(client, now).floods; }
  /// Returns false if it is one too many.
  [[nodiscard]] bool count_reset(const std::string& client, time_point now) {
    return ++counts_of(client, now).resets <= max_resets_per_second;
  }
  [[nodiscard]] bool has_flooded(const std::string& client, time_point now) const {
    const auto found = counts_.find(client);
    return now < counts_until_ && found != counts_.end() &&
           found->second.floods >= max_floods_per_second;
  }

  std::unordered_map<connection_id, address> calls;  // that hold a slot
  // A `server_io` knows a call at its handler by a number above those of connections.
  connection_id next_call = 1ULL << 63U;

 private:
  struct counts {
    std::uint32_t floods = 0;
    std::uint32_t resets = 0;
  };

  counts& counts_of(const std::string& client, time_point now) {
    if (now >= counts_until_) {
      counts_.clear();
      counts_until_ = now + std::chrono::seconds(1);
    }
    return counts_[client];
  }

  std::unordered_map<std::string, route_ptr> methods_;  // that were found so far, by path
  std::unordered_map<std::string, counts> counts_;      // of the current second, by address
  std::size_t routes_revision_ = 0;                     // of `methods_`
  time_point counts_until_ = time_point::min();
};

}  // namespace troupe::http
