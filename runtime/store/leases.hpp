#pragma once

#include <map>
#include <optional>
#include <set>
#include <utility>

#include <troupe/sql.hpp>

// Leases and their values. Each change of a usual size is a single statement, so that a client that is paused holds no
// lock in PostgreSQL. Those that need the lease throw `fenced` without it.

namespace troupe::store {

struct lease_term {
  std::string name;
  std::uint64_t fencing = 0;
};

struct leased_value {
  lease_term term;
  std::string key;
  blob value;
  bool is_present = false;  // It probably has a row. Only the speed rests on that.
};

/// Returns a new fencing number, also if `owner` has the lease already. With the time 0, anybody may take
/// the lease at any moment.
[[nodiscard]] std::uint64_t acquire_lease(sql_connection& connection, const std::string& name,
                                          const std::string& owner, duration time);
void renew_lease(sql_connection& connection, const lease_term& term, duration time);
void release_lease(sql_connection& connection, const lease_term& term);

void write_value(sql_connection& connection, const lease_term& term, const std::string& key,
                 const std::string& value);
/// Writes 1 to 8,000 different values of any leases. If one of them is fenced, none is written.
void write_leased_values(sql_connection& connection, std::vector<leased_value> values);
/// The same for any number, and outside of a transaction. The same commit deletes the values with the keys `deleted`,
/// which needs all values to be of one lease.
void replace_values(sql_connection& connection, const std::vector<std::string>& deleted,
                    std::vector<leased_value> values);

struct taken_lease {
  std::uint64_t fencing = 0;
  std::map<std::string, std::string> values;
};

/// Acquires these leases with the time 0, and then reads the values whose keys meet one of the conditions in SQL.
/// A new lease begins above `lease_floor`.
[[nodiscard]] std::map<std::string, taken_lease> take_leases(
    sql_connection& connection, const std::set<std::string>& names, const std::string& owner,
    std::span<const std::string_view> conditions);
/// Such a lease may be deleted if its fencing number is at most this.
[[nodiscard]] std::uint64_t lease_floor(sql_connection& connection);
void set_lease_floor(sql_connection& connection, std::uint64_t fencing);

/// "$2, $3" for 2 and 2. The texts stand around each parameter.
[[nodiscard]] std::string parameter_list(std::size_t first, std::size_t count,
                                         std::string_view before = {}, std::string_view after = {});
/// Takes one or more keys, and returns those that exist.
[[nodiscard]] std::map<std::string, std::string> read_values(sql_connection& connection,
                                                             const std::string& lease,
                                                             const std::vector<std::string>& keys);
[[nodiscard]] std::optional<std::string> read_value(sql_connection& connection,
                                                    const std::string& lease,
                                                    const std::string& key);

}  // namespace troupe::store
