#include "runtime/store/server_list.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <sstream>

namespace troupe::store {
namespace {

std::vector<std::string> items_of(const char* list) {
  std::vector<std::string> items;
  std::istringstream text(std::string(list != nullptr ? list : "") + ",");
  for (std::string item; std::getline(text, item, ',');) items.push_back(item);
  return items;
}

std::string item_at(const std::vector<std::string>& items, std::size_t index) {
  return items.at(std::min(index, items.size() - 1));
}

}  // namespace

// The rules are those of libpq's manual, "Specifying Multiple Hosts".
server_list servers_of(PGconn* connection) {
  const std::unique_ptr<PQconninfoOption, decltype(&PQconninfoFree)> options(PQconninfo(connection),
                                                                             PQconninfoFree);
  if (!options) throw std::bad_alloc();
  std::map<std::string, std::vector<std::string>> lists;
  for (const auto* option = options.get(); option->keyword != nullptr; ++option)
    lists[option->keyword] = items_of(option->val);
  const auto port_or_default = [](const std::string& port) { return port.empty() ? "5432" : port; };
  const std::size_t count = std::max(lists["host"].size(), lists["hostaddr"].size());
  server_list servers{.has_several = count > 1, .untried = {}};
  bool may_be_untried = lists["load_balance_hosts"] == items_of("random");
  for (std::size_t index = 0; index < count; ++index) {
    const server_address server{item_at(lists["host"], index), item_at(lists["hostaddr"], index),
                                port_or_default(item_at(lists["port"], index))};
    const bool is_present =
        (server.host.empty() ? server.hostaddr : server.host) == PQhost(connection) &&
        server.port == port_or_default(PQport(connection));
    if (may_be_untried && !is_present) servers.untried.push_back(server);
    may_be_untried |= is_present;
  }
  return servers;
}

}  // namespace troupe::store
