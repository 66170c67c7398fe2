#pragma once

#include <troupe/sql.hpp>

#include <map>
#include <set>
#include <string>

// Each node with stored keys or singletons renews a mark: the row ":member:1:ID" of `troupe_settings`, with
// "TIME NAME SERVICE...". The functions throw like the connection.

namespace troupe::cluster {

struct member_mark {
  std::int64_t time_ms = 0;  // of the database; 0 if the row is missing or damaged
  std::string name = {};
  std::set<std::string> services = {};  // with stored keys
};

/// By the ids of their nodes.
[[nodiscard]] std::map<std::string, member_mark> read_member_marks(
    store::sql_connection& connection);
/// Returns the time of the database, and that of the mark.
[[nodiscard]] std::pair<std::int64_t, std::int64_t> read_mark_time(
    store::sql_connection& connection, const std::string& id);
/// Never lowers a mark, as a write would that arrives after its timeout.
void write_member_mark(store::sql_connection& connection, const std::string& id,
                       const member_mark& mark);
/// Unless it is later than this time by now.
void delete_member_mark(store::sql_connection& connection, const std::string& id,
                        std::int64_t time_ms);

}  // namespace troupe::cluster
