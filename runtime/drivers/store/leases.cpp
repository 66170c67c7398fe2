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

// `statement` and `parameters` may begin with a WITH clause.
void upsert_values(sql_connection& connection, std::vector<leased_value> values,
                   std::string statement, std::vector<sql_value> parameters) {
  // All nodes lock rows in the same order, so that they cannot deadlock.
  std::ranges::sort(values, {},
                    [](const leased_value& row) { return std::tie(row.term.name, row.key); });
  statement += "INSERT INTO troupe_values (lease, key, value, fencing) VALUES ";
  const auto parameter = [&parameters](const auto& value) {
    parameters.emplace_back(value);
    return concat({"$", std::to_string(parameters.size())});
  };
  for (const leased_value& row : values) {
    if (&row != values.data()) statement += ", ";
    statement += concat({"(", parameter(row.term.name), ", ", parameter(row.key), ", ",
                         parameter(row.value), ", ", parameter(number_of(row.term)), ")"});
  }
  statement +=
      " ON CONFLICT (lease, key) DO UPDATE SET value = excluded.value, fencing = excluded.fencing";
  connection.execute_list(statement, parameters);
}

std::string numbered_list(std::size_t count, std::string_view before, std::string_view after) {
  std::string list;
  for (std::size_t index = 0; index < count; ++index)
    list += concat({index == 0 ? "" : ", ", before, "$", std::to_string(index + 2), after});
  return list;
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

void write_leased_values(sql_connection& connection, std::vector<leased_value> values) {
  upsert_values(connection, std::move(values), {}, {});
}

// No trigger checks a deletion, but that of the written values undoes it.
void replace_values(sql_connection& connection, const std::vector<std::string>& deleted,
                    std::vector<leased_value> values) {
  std::vector<sql_value> parameters{values.at(0).term.name};
  parameters.insert(parameters.end(), deleted.begin(), deleted.end());
  const std::string deletion = concat({"DELETE FROM troupe_values WHERE lease = $1 AND key IN (",
                                       numbered_list(deleted.size(), "", ""), ")"});
  if (connection.language() == dialect::postgresql)
    return upsert_values(connection, std::move(values),
                         concat({"WITH deleted AS (", deletion, ") "}), parameters);
  try {
    connection.exclusive_transaction([&] {
      write_leased_values(connection, std::move(values));
      connection.execute_list(deletion, parameters);
    });
  } catch (const sql_error& failure) {
    if (failure.code == errc::fenced)
      connection.execute_script("ROLLBACK");  // The pool keeps the connection.
    throw;
  }
}

// In this order, no former owner can write after the values were read.
std::map<std::string, taken_lease> take_leases(sql_connection& connection,
                                               const std::set<std::string>& names,
                                               const std::string& owner,
                                               std::string_view skipped_prefix) {
  std::vector<sql_value> parameters{owner};
  parameters.insert(parameters.end(), names.begin(), names.end());
  std::map<std::string, taken_lease> taken;
  connection.for_each_row(
      concat({"INSERT INTO troupe_leases (name, owner, fencing, expires_ms) VALUES ",
              numbered_list(names.size(), "(", ", $1, 1, 0)"), R"(
      ON CONFLICT (name) DO UPDATE SET owner = excluded.owner, fencing = troupe_leases.fencing + 1, expires_ms = 0
        WHERE troupe_leases.expires_ms <= troupe_now() OR troupe_leases.owner = excluded.owner
      RETURNING name, fencing)"}),
      parameters,
      [&](std::vector<std::string>& row) { taken[row.at(0)].fencing = std::stoull(row.at(1)); });
  if (taken.size() < names.size()) require_owner({}, *names.begin());
  parameters.front() = concat({skipped_prefix, "%"});
  connection.for_each_row(
      concat({"SELECT lease, key, value FROM troupe_values WHERE key NOT LIKE $1 AND lease IN (",
              numbered_list(names.size(), "", ""), ")"}),
      parameters, [&](std::vector<std::string>& row) {
        taken.at(row.at(0)).values[row.at(1)] = std::move(row.at(2));
      });
  return taken;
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
