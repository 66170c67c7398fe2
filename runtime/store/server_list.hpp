#pragma once

#include <libpq-fe.h>

#include <string>
#include <vector>

namespace troupe::store {

/// One server of a connection string of PostgreSQL. An empty member stands for what that string says.
struct server_address {
  std::string host = {};
  std::string hostaddr = {};
  std::string port = {};
};

/// The servers that libpq has not tried, because it takes the first one that suits.
[[nodiscard]] std::vector<server_address> servers_behind(PGconn* connection);

}  // namespace troupe::store
