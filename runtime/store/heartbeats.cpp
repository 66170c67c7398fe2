#include "runtime/store/heartbeats.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "runtime/store/maintenance.hpp"

namespace troupe::store {
namespace {

constexpr std::string_view heartbeat_prefix = ":node:1:";

struct heartbeat {
  present_node node;
  std::optional<std::int64_t> time_ms;  // `nullopt` if the row is damaged
};

std::vector<heartbeat> read_heartbeats(sql_connection& connection) {
  std::vector<heartbeat> out;
  for (const auto& [name, value] : connection.select<std::pair<std::string, std::string>>(
           "SELECT name, value FROM troupe_settings WHERE substr(name, 1, 8) = $1",
           {std::string(heartbeat_prefix)})) {
    const std::size_t space = value.find(' ');
    heartbeat& added = out.emplace_back();
    added.node.id = name.substr(heartbeat_prefix.size());
    if (space == std::string::npos) continue;
    added.node.name = value.substr(space + 1);
    added.time_ms = parse_number<std::int64_t>(value.substr(0, space));
  }
  return out;
}

}  // namespace

void write_heartbeat(sql_connection& connection, const present_node& node) {
  const std::int64_t now_ms = database_time_ms(connection);
  for (const auto& [other, time_ms] : read_heartbeats(connection)) {
    if (!time_ms || *time_ms <= now_ms - store_presence::max_life.count())
      remove_heartbeat(connection, other.id);
  }
  const std::string value = concat({std::to_string(now_ms), " ", node.name});
  connection.execute(R"(
      INSERT INTO troupe_settings VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET value = excluded.value)",
                     {concat({heartbeat_prefix, node.id}), blob{value}});
}

void remove_heartbeat(sql_connection& connection, const std::string& id) {
  connection.execute("DELETE FROM troupe_settings WHERE name = $1",
                     {concat({heartbeat_prefix, id})});
}

}  // namespace troupe::store

std::vector<troupe::present_node> troupe::present_nodes(store::sql_connection& connection,
                                                        std::chrono::milliseconds life) {
  if (life > store_presence::max_life)
    throw store::sql_error(errc::bad_input, "present_nodes: life is at most 60 s", true);
  const std::int64_t now_ms = store::database_time_ms(connection);
  std::vector<present_node> out;
  for (store::heartbeat& last : store::read_heartbeats(connection)) {
    if (!last.time_ms) {
      throw store::sql_error(errc::bad_input,
                             concat({"troupe_settings: the row ", store::heartbeat_prefix,
                                     last.node.id, " is damaged; the next heartbeat removes it"}),
                             true);
    }
    if (*last.time_ms > now_ms - life.count()) out.push_back(std::move(last.node));
  }
  std::ranges::sort(out, {}, &present_node::id);
  return out;
}
