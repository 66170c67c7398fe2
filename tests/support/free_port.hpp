#pragma once

#include <netinet/in.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstdint>
#include <system_error>

namespace troupe::test {

/// Reserves a TCP port of 127.0.0.1 until this process ends, so that Linux gives it to no other test.
/// A server that sets SO_REUSEADDR can listen there. Without one, connections are refused.
inline std::uint16_t free_port() {
  const int reservation = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);  // It stays open.
  const int enabled = 1;
  sockaddr_in local{};
  local.sin_family = AF_INET;
  local.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof local;
  auto* const address = reinterpret_cast<sockaddr*>(&local);
  if (reservation < 0 || ::bind(reservation, address, size) != 0 ||
      ::setsockopt(reservation, SOL_SOCKET, SO_REUSEADDR, &enabled, sizeof enabled) != 0 ||
      ::getsockname(reservation, address, &size) != 0) {
    throw std::system_error(errno, std::generic_category(), "cannot reserve a port of 127.0.0.1");
  }
  return ntohs(local.sin_port);
}

}  // namespace troupe::test
