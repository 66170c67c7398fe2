#include "runtime/store/server_list.hpp"

#include <troupe/error.hpp>
#include <troupe/sql.hpp>
#include <troupe/support/text.hpp>

#include <libpq-fe.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <map>
#include <memory>
#include <new>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "runtime/shared/secret_rule.hpp"

namespace troupe::store {
namespace {

std::vector<std::string> items_of(const std::string& list) {
  std::vector<std::string> items;
  std::istringstream text(list + ",");
  for (std::string item; std::getline(text, item, ',');) items.push_back(item);
  return items;
}

std::string item_at(const std::vector<std::string>& items, std::size_t index) {
  return items.at(std::min(index, items.size() - 1));
}

struct resolved_options {
  std::map<std::string, std::string> values;
  bool has_password = false;  // also from the environment or ~/.pgpass
};

// Only a connection merges the string with its service file and the environment. The invalid value ends it after
// that, and before it touches the network.
resolved_options resolve(const std::string& connection_string, const server_address& server) {
  const std::array<const char*, 6> keys{
      "dbname", "host", "hostaddr", "port", "target_session_attrs", nullptr};
  const std::array<const char*, 6> values{
      connection_string.c_str(), server.host.c_str(), server.hostaddr.c_str(),
      server.port.c_str(),       "invalid",           nullptr};
  const std::unique_ptr<PGconn, decltype(&PQfinish)> connection(
      PQconnectStartParams(keys.data(), values.data(), 1), PQfinish);
  const std::unique_ptr<PQconninfoOption, decltype(&PQconninfoFree)> options(
      PQconninfo(connection.get()), PQconninfoFree);
  if (!options) throw std::bad_alloc();
  resolved_options out{.values = {}, .has_password = *PQpass(connection.get()) != '\0'};
  for (const auto* option = options.get(); option->keyword != nullptr; ++option)
    out.values[option->keyword] = option->val != nullptr ? option->val : "";
  return out;
}

// The default `prefer` sends the password in clear text to a server that says it has no TLS.
std::string sslmode_for(resolved_options options, bool has_password) {
  const std::string& address = options.values["hostaddr"];
  const std::string& host = address.empty() ? options.values["host"] : address;
  const std::string& mode = options.values["sslmode"];
  const bool is_socket = host.empty() || host.starts_with('/') || host.starts_with('@');
  const bool is_encrypted =
      mode == "require" || mode.starts_with("verify") || options.values["gssencmode"] == "require";
  if ((!has_password && !options.has_password) || is_socket ||
      http::may_send_secret(host, is_encrypted))
    return {};
  if (mode != "disable") return "require";
  throw sql_error(errc::bad_config, concat({"store.postgresql: ", http::secret_rule,
                                            "; replace sslmode=disable with sslmode=verify-full"}));
}

}  // namespace

// The rules are those of libpq's manual, "Specifying Multiple Hosts".
std::vector<server_address> servers_in(const std::string& connection_string, bool has_password) {
  resolved_options options = resolve(connection_string, {});
  const std::vector<std::string> hosts = items_of(options.values["host"]);
  const std::vector<std::string> addresses = items_of(options.values["hostaddr"]);
  const std::vector<std::string> ports = items_of(options.values["port"]);
  const std::size_t count = std::max(hosts.size(), addresses.size());
  if (count == 1) return {{.sslmode = sslmode_for(std::move(options), has_password)}};
  std::vector<server_address> servers;
  for (std::size_t index = 0; index < count; ++index) {
    server_address server{.host = item_at(hosts, index),
                          .hostaddr = item_at(addresses, index),
                          .port = item_at(ports, index)};
    if (server.port.empty()) server.port = "5432";
    server.sslmode = sslmode_for(resolve(connection_string, server), has_password);
    servers.push_back(std::move(server));
  }
  return servers;
}

}  // namespace troupe::store
