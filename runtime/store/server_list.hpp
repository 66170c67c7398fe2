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

struct server_list {
  bool has_several = false;
  std::vector<server_address> untried;  // libpq takes the first one that suits.
};

[[nodiscard]] server_list servers_of(PGconn* connection);

}  // namespace troupe::store
