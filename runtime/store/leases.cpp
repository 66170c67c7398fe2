#include "runtime/store/leases.hpp"

#include <troupe/support/text.hpp>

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

std::optional<std::string> read_value(sql_connection& connection, const std::string& lease,
                                      const std::string& key) {
  auto rows = connection.execute("SELECT value FROM troupe_values WHERE lease = $1 AND key = $2",
                                 {lease, key});
  if (rows.empty()) return std::nullopt;
  return std::move(rows[0].at(0));
}

}  // namespace troupe::store
