#pragma once

#include <sys/types.h>

#include <istream>
#include <optional>

#include "runtime/net/endpoint.hpp"

namespace troupe::cluster {

/// The two addresses of a TCP connection, as one of its sockets has them.
struct socket_ends {
  net::endpoint local = {};
  net::endpoint remote = {};
};

/// Returns `nullopt` unless the socket is connected.
[[nodiscard]] std::optional<socket_ends> ends_of(int descriptor);

/// Returns the user of the socket at the other end of a connection on loopback, or `nullopt` unless a process has that open.
[[nodiscard]] std::optional<uid_t> user_of_peer(const socket_ends& own);
/// The same from a table in the format of /proc/net/tcp or tcp6.
[[nodiscard]] std::optional<uid_t> user_of_peer(const socket_ends& own, std::istream& table);

}  // namespace troupe::cluster
