#include "runtime/cluster/transport/socket_owner.hpp"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/types.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <format>
#include <fstream>
#include <istream>
#include <optional>
#include <span>
#include <sstream>
#include <string>

#include "runtime/net/endpoint.hpp"

namespace troupe::cluster {
namespace {

bool is_ipv6(const net::endpoint& address) { return address.host.contains(':'); }

// `read` is getsockname or getpeername.
std::optional<net::endpoint> read_end(int descriptor, int (*read)(int, sockaddr*, socklen_t*)) {
  sockaddr_in6 wide{};
  socklen_t size = sizeof wide;
  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): the interface of sockets
  if (read(descriptor, reinterpret_cast<sockaddr*>(&wide), &size) != 0) return std::nullopt;
  sockaddr_in narrow{};
  std::memcpy(&narrow, &wide, sizeof narrow);
  const void* const address =
      wide.sin6_family == AF_INET6 ? static_cast<const void*>(&wide.sin6_addr) : &narrow.sin_addr;
  std::array<char, INET6_ADDRSTRLEN> host{};
  if (::inet_ntop(wide.sin6_family, address, host.data(), host.size()) == nullptr)
    return std::nullopt;
  return net::endpoint{host.data(), ntohs(narrow.sin_port)};  // Both have the port in one place.
}

// The kernel prints each 32 bits of an address as the number that they are in memory.
std::string as_in_table(const net::endpoint& address) {
  std::array<std::uint32_t, 4> words{};
  if (::inet_pton(is_ipv6(address) ? AF_INET6 : AF_INET, address.host.c_str(), words.data()) != 1)
    return {};
  std::string text;
  for (const std::uint32_t word : std::span(words).first(is_ipv6(address) ? words.size() : 1))
    text += std::format("{:08X}", word);
  return std::format("{}:{:04X}", text, address.port);
}

}  // namespace

std::optional<socket_ends> ends_of(int descriptor) {
  const std::optional<net::endpoint> local = read_end(descriptor, ::getsockname);
  const std::optional<net::endpoint> remote = read_end(descriptor, ::getpeername);
  if (!local || !remote) return std::nullopt;
  return socket_ends{.local = *local, .remote = *remote};
}

std::optional<uid_t> user_of_peer(const socket_ends& own) {
  std::ifstream table(is_ipv6(own.remote) ? "/proc/self/net/tcp6" : "/proc/self/net/tcp");
  return user_of_peer(own, table);
}

// The columns are in Documentation/networking/proc_net_tcp.rst of Linux. A socket that no process has open has no inode, and
// may show the user 0.
std::optional<uid_t> user_of_peer(const socket_ends& own, std::istream& table) {
  const std::string wanted =
      std::format(" {} {} 01 ", as_in_table(own.remote), as_in_table(own.local));  // established
  for (std::string line; std::getline(table, line);) {
    const std::size_t offset = line.find(wanted);
    if (offset == std::string::npos) continue;
    std::istringstream columns(line.substr(offset + wanted.size()));
    std::string skipped;
    uid_t user = 0;
    std::uint64_t inode = 0;
    if (columns >> skipped >> skipped >> skipped >> user >> skipped >> inode && inode != 0)
      return user;
  }
  return std::nullopt;
}

}  // namespace troupe::cluster
