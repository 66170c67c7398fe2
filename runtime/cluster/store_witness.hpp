#pragma once

#include <troupe/log.hpp>
#include <troupe/sql.hpp>

#include <map>
#include <set>
#include <string>
#include <vector>

namespace troupe::cluster {

/// Notices that the database has gone back in time, or that another cluster keeps the same keys in it.
///
/// Each node renews a mark, the row ":member:1:ID" of `troupe_settings`, with "TIME NAME SERVICE...". A node that finds
/// an older mark than it has written has lost commits. One that sees a stranger renew a mark shares its store.
/// It only reports: the fencing numbers go on excluding two writers. One thread uses it at a time.
class store_witness {
 public:
  /// Between two marks of a node that writes no keys, and between two looks at the marks of others.
  static constexpr duration idle_period = std::chrono::seconds(5);

  struct observer {
    std::string name;
    std::set<std::string> services;  // with stored keys
    std::set<std::string> peers;     // the other members that are not gone
  };

  /// `id` differs for each start of a node.
  store_witness(const std::string& id, logger log);

  // These two throw like the connection.
  void renew_mark(store::sql_connection& connection, const observer& self);
  void find_strangers(store::sql_connection& connection, const observer& self);

  /// What is wrong, and what to do. Lost commits are reported for as long as the node runs.
  [[nodiscard]] std::vector<std::string> problems() const;

 private:
  const std::string row_;
  const logger log_;
  std::int64_t confirmed_ms_ = 0;                          // the time in the last mark
  std::map<std::string, std::int64_t> stranger_since_ms_;  // by their rows
  std::string lost_commits_;
  std::string second_cluster_;
};

}  // namespace troupe::cluster
