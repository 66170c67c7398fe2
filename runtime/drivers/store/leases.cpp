#include "runtime/drivers/store/leases.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <tuple>

namespace troupe::store {
namespace {

std::int64_t lease_milliseconds(duration time) {
  return std::chrono::ceil<std::chrono::milliseconds>(time).count();
}

std::int64_t number_of(const lease_term& term) { return static_cast<std::int64_t>(term.fencing); }

void require_owner(const sql_rows& changed, const std::string& name) {
  if (changed.empty())
    throw sql_error(errc::fenced, concat({"the lease '", name, "' belongs to another owner"}));
}

}  // namespace

std::uint64_t acquire_lease(sql_connection& connection, const std::string& name,
                            const std::string& owner, duration time) {
  const auto rows = connection.execute(R"(
      INSERT INTO troupe_leases (name, owner, fencing, expires_ms)
      VALUES ($1, $2, 1, CASE WHEN CAST($3 AS BIGINT) > 0 THEN troupe_now() + $3 ELSE 0 END)
      ON CONFLICT (name) DO UPDATE
        SET owner = excluded.owner, fencing = troupe_leases.fencing + 1, expires_ms = excluded.expires_ms
        WHERE troupe_leases.expires_ms <= troupe_now() OR troupe_leases.owner = excluded.owner
      RETURNING fencing)",
                                       {name, owner, lease_milliseconds(time)});
  require_owner(rows, name);
  return std::stoull(rows[0].at(0));
}

void renew_lease(sql_connection& connection, const lease_term& term, duration time) {
  const auto rows = connection.execute(
      "UPDATE troupe_leases SET expires_ms = troupe_now() + $3 WHERE name = $1 AND fencing = $2 "
      "RETURNING 1",
      {term.name, number_of(term), lease_milliseconds(time)});
  require_owner(rows, term.name);
}

// The row stays, so that the numbers of a name never begin again.
void release_lease(sql_connection& connection, const lease_term& term) {
  const auto rows = connection.execute(
      "UPDATE troupe_leases SET owner = '', fencing = fencing + 1, expires_ms = 0 WHERE name = $1 "
      "AND fencing = $2 RETURNING 1",
      {term.name, number_of(term)});
  require_owner(rows, term.name);
}

void write_value(sql_connection& connection, const lease_term& term, const std::string& key,
                 const std::string& value) {
  connection.execute(R"(
      INSERT INTO troupe_values (lease, key, value, fencing) VALUES ($1, $2, $3, $4)
      ON CONFLICT (lease, key) DO UPDATE SET value = excluded.value, fencing = excluded.fencing)",
                     {term.name, key, blob{value}, number_of(term)});
}

void write_values(sql_connection& connection, const lease_term& term,
                  const std::array<std::pair<std::string, std::string>, 2>& values) {
  connection.execute(R"(
      INSERT INTO troupe_values (lease, fencing, key, value) VALUES ($1, $2, $3, $4), ($1, $2, $5, $6)
      ON CONFLICT (lease, key) DO UPDATE SET value = excluded.value, fencing = excluded.fencing)",
                     {term.name, number_of(term), values[0].first, blob{values[0].second},
                      values[1].first, blob{values[1].second}});
}

void write_leased_values(sql_connection& connection, std::vector<leased_value> values) {
  // All nodes lock rows in the same order, so that they cannot deadlock.
  std::ranges::sort(values, {},
                    [](const leased_value& row) { return std::tie(row.term.name, row.key); });
  std::string statement = "INSERT INTO troupe_values (lease, key, value, fencing) VALUES ";
  std::vector<sql_value> parameters;
  const auto parameter = [&parameters](const auto& value) {
    parameters.emplace_back(value);
    return concat({"$", std::to_string(parameters.size())});
  };
  for (const leased_value& row : values) {
    if (!parameters.empty()) statement += ", ";
    statement += concat({"(", parameter(row.term.name), ", ", parameter(row.key), ", ",
                         parameter(row.value), ", ", parameter(number_of(row.term)), ")"});
  }
  statement +=
      " ON CONFLICT (lease, key) DO UPDATE SET value = excluded.value, fencing = excluded.fencing";
  connection.execute_list(statement, parameters);
}

// No trigger checks a deletion, so the statement does. If nothing was deleted, the lease tells why.
void erase_values(sql_connection& connection, const lease_term& term) {
  const auto owned = concat({"SELECT 1 FROM troupe_leases WHERE name = $1 AND fencing = $2",
                             connection.language() == dialect::postgresql ? " FOR SHARE" : ""});
  const auto deleted = connection.execute(
      concat({"DELETE FROM troupe_values WHERE lease = $1 AND EXISTS (", owned, ") RETURNING 1"}),
      {term.name, number_of(term)});
  if (deleted.empty())
    require_owner(connection.execute(owned, {term.name, number_of(term)}), term.name);
}

sql_rows find_values(sql_connection& connection, const std::string& prefix, const std::string& key,
                     const std::string& after) {
  return connection.execute(R"(
      SELECT lease, value FROM troupe_values
      WHERE key = $2 AND lease > $3 AND length(value) > 0 AND substr(lease, 1, length(CAST($1 AS TEXT))) = $1
      ORDER BY lease LIMIT 1000)",
                            {prefix, key, after});
}

std::optional<std::string> read_value(sql_connection& connection, const std::string& lease,
                                      const std::string& key) {
  auto rows = connection.execute("SELECT value FROM troupe_values WHERE lease = $1 AND key = $2",
                                 {lease, key});
  if (rows.empty()) return std::nullopt;
  return std::move(rows[0].at(0));
}

}  // namespace troupe::store
