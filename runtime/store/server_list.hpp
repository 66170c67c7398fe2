#pragma once

#include <string>
#include <vector>

namespace troupe::store {

/// One server of a connection string of PostgreSQL. An empty member stands for what that string says.
struct server_address {
  std::string host = {};
  std::string hostaddr = {};
  std::string port = {};
  std::string sslmode = {};
};

/// The servers that a connection string names, or else its service file or the environment, in their order. If libpq has
/// a password for a server beyond loopback, the address demands TLS. Throws `bad_config` if the string forbids that.
[[nodiscard]] std::vector<server_address> servers_in(const std::string& connection_string,
                                                     bool has_password);

}  // namespace troupe::store
