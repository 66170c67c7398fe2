#include "runtime/store/leases.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <bit>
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

// Both return the rows of an INSERT, and add its parameters.
std::string as_value_list(std::span<const leased_value> values, dialect language,
                          std::vector<sql_value>& parameters) {
  std::string list = "VALUES ";
  parameters.reserve(parameters.size() + 4 * values.size());
  for (const leased_value& row : values) {
    list += &row == values.data() ? "(" : ", (";
    list += language == dialect::sqlite ? "?,?,?,?" : parameter_list(parameters.size() + 1, 4);
    list += ')';
    parameters.emplace_back(row.term.name);
    parameters.emplace_back(row.key);
    parameters.emplace_back(row.value);
    parameters.emplace_back(number_of(row.term));
  }
  return list;
}

// See "Array Input and Output Syntax" in PostgreSQL's manual.
void add_array_element(std::string& array, std::string_view text) {
  array += array.empty() ? "{\"" : ",\"";
  for (const char letter : text) {
    if (letter == '"' || letter == '\\') array += '\\';
    array += letter;
  }
  array += '"';
}

// PostgreSQL parses and plans each statement anew, which takes longer with each parameter.
std::string as_arrays(const std::vector<leased_value>& values, std::vector<sql_value>& parameters) {
  std::array<std::string, 4> columns;
  for (const leased_value& row : values) {
    add_array_element(columns[0], row.term.name);
    add_array_element(columns[1], row.key);
    add_array_element(columns[2], concat({"\\x", to_hex(row.value.bytes)}));
    add_array_element(columns[3], std::to_string(number_of(row.term)));
  }
  const auto parameter = [&](std::size_t column) {
    parameters.emplace_back(std::move(columns.at(column) += '}'));
    return concat({"$", std::to_string(parameters.size())});
  };
  return concat({"SELECT * FROM unnest(", parameter(0), "::TEXT[], ", parameter(1), "::TEXT[], ",
                 parameter(2), "::BYTEA[], ", parameter(3), "::BIGINT[])"});
}

// The trigger would run twice for each row that exists. This condition locks and checks each lease once, before the first
// row. Only if all are held does it tell the trigger, for the rest of the transaction. Otherwise that raises its error.
std::string fence_condition(const std::vector<leased_value>& values,
                            std::vector<sql_value>& parameters) {
  std::string names;
  std::string numbers;
  std::size_t count = 0;
  for (const leased_value* last = nullptr; const leased_value& row : values) {
    if (last == nullptr || row.term.name != last->term.name ||
        row.term.fencing != last->term.fencing) {
      add_array_element(names, row.term.name);
      add_array_element(numbers, std::to_string(number_of(row.term)));
      ++count;
    }
    last = &row;
  }
  parameters.insert(parameters.end(), {std::move(names += '}'), std::move(numbers += '}')});
  return concat(
      {" WHERE (SELECT set_config('troupe.leases_held', (count(*) = ", std::to_string(count),
       ")::TEXT, true) FROM unnest($", std::to_string(parameters.size() - 1), "::TEXT[], $",
       std::to_string(parameters.size()),
       "::BIGINT[]) AS wanted (name, fencing), LATERAL (SELECT 1 FROM troupe_leases WHERE "
       "name = wanted.name AND fencing = wanted.fencing FOR SHARE) AS held) IS NOT NULL"});
}

enum class in_transaction : std::uint8_t { perhaps, no };

// `statement` and `parameters` may begin with a WITH clause.
void upsert_values(sql_connection& connection, std::vector<leased_value> values,
                   std::string statement, std::vector<sql_value> parameters,
                   in_transaction shared) {
  constexpr std::size_t max_listed_values = 4;  // They may be large, and an array copies them.
  // All nodes lock rows in the same order, so that they cannot deadlock.
  if (connection.language() == dialect::postgresql) {
    std::ranges::sort(values, {},
                      [](const leased_value& row) { return std::tie(row.term.name, row.key); });
  }
  const bool uses_arrays =
      connection.language() == dialect::postgresql && values.size() > max_listed_values;
  statement += "INSERT INTO troupe_values (lease, key, value, fencing) ";
  statement += uses_arrays ? as_arrays(values, parameters)
                           : as_value_list(values, connection.language(), parameters);
  if (uses_arrays && shared == in_transaction::no) statement += fence_condition(values, parameters);
  statement +=
      " ON CONFLICT (lease, key) DO UPDATE SET value = excluded.value, fencing = excluded.fencing";
  connection.execute_list(statement, parameters);
}

// SQLite keeps a compiled statement for each size, so it gets only a few.
std::size_t size_of_statement(const sql_connection& connection, std::size_t values) {
  constexpr std::size_t max_exact = 4;
  if (connection.language() != dialect::sqlite) return std::min(values, 8000UZ);
  return values <= max_exact ? values : std::bit_floor(std::min(values, 128UZ));
}

// For SQLite, where an upsert runs both triggers of the fence. Returns whether all values had their rows.
bool update_values(sql_connection& connection, std::span<const leased_value> values) {
  std::vector<sql_value> parameters;
  const std::string list = as_value_list(values, dialect::sqlite, parameters);
  connection.execute_list(
      concat({"UPDATE troupe_values SET value = fresh.column3, fencing = fresh.column4 FROM (",
              list, ") AS fresh WHERE lease = fresh.column1 AND key = fresh.column2"}),
      parameters);
  return connection.select<std::uint64_t>("SELECT changes()").at(0) == values.size();
}

// It needs a transaction.
void write_in_parts(sql_connection& connection, std::span<leased_value> values, bool updates) {
  while (!values.empty()) {
    const std::span<leased_value> part = values.first(size_of_statement(connection, values.size()));
    values = values.subspan(part.size());
    if (!updates || !update_values(connection, part))
      write_leased_values(connection,
                          {std::move_iterator(part.begin()), std::move_iterator(part.end())});
  }
}

constexpr std::string_view floor_of_leases =
    "coalesce((SELECT fencing FROM troupe_leases WHERE name = ':floor'), 0)";

}  // namespace

std::string parameter_list(std::size_t first, std::size_t count, std::string_view before,
                           std::string_view after) {
  std::string list;
  for (std::size_t index = 0; index < count; ++index)
    list += concat({index == 0 ? "" : ", ", before, "$", std::to_string(first + index), after});
  return list;
}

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
  upsert_values(connection, std::move(values), {}, {}, in_transaction::perhaps);
}

// No trigger checks a deletion, but that of the written values undoes it.
void replace_values(sql_connection& connection, const std::vector<std::string>& deleted,
                    std::vector<leased_value> values) {
  constexpr std::size_t min_updates = 8;
  const bool may_update = connection.language() == dialect::sqlite && values.size() >= min_updates;
  const bool is_small =
      !may_update && size_of_statement(connection, values.size()) == values.size();
  if (is_small && deleted.empty())
    return upsert_values(connection, std::move(values), {}, {}, in_transaction::no);
  std::vector<sql_value> parameters{values.at(0).term.name};
  parameters.insert(parameters.end(), deleted.begin(), deleted.end());
  const std::string deletion = concat({"DELETE FROM troupe_values WHERE lease = $1 AND key IN (",
                                       parameter_list(2, deleted.size()), ")"});
  if (is_small && connection.language() == dialect::postgresql)
    return upsert_values(connection, std::move(values),
                         concat({"WITH deleted AS (", deletion, ") "}), parameters,
                         in_transaction::no);
  try {
    connection.exclusive_transaction([&] {
      const auto absent = may_update
                              ? std::ranges::partition(values, &leased_value::is_present).begin()
                              : values.begin();
      write_in_parts(connection, {values.begin(), absent}, true);
      write_in_parts(connection, {absent, values.end()}, false);
      if (!deleted.empty()) connection.execute_list(deletion, parameters);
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
                                               std::span<const std::string_view> conditions) {
  std::vector<sql_value> parameters{owner};
  parameters.insert(parameters.end(), names.begin(), names.end());
  std::map<std::string, taken_lease> taken;
  connection.for_each_row(
      concat({"INSERT INTO troupe_leases (name, owner, fencing, expires_ms) VALUES ",
              parameter_list(2, names.size(), "(", concat({", $1, ", floor_of_leases, " + 1, 0)"})),
              R"(
      ON CONFLICT (name) DO UPDATE SET owner = excluded.owner, fencing = troupe_leases.fencing + 1, expires_ms = 0
        WHERE troupe_leases.expires_ms <= troupe_now() OR troupe_leases.owner = excluded.owner
      RETURNING name, fencing)"}),
      parameters,
      [&](std::vector<std::string>& row) { taken[row.at(0)].fencing = std::stoull(row.at(1)); });
  if (taken.size() < names.size()) require_owner({}, *names.begin());
  parameters.erase(parameters.begin());
  const auto select = [list = parameter_list(1, names.size())](std::string_view condition) {
    return concat({"SELECT lease, key, value FROM troupe_values WHERE lease IN (", list, ") AND ",
                   condition});
  };
  connection.for_each_row(join(conditions, " UNION ALL ", select), parameters,
                          [&](std::vector<std::string>& row) {
                            taken.at(row.at(0)).values[row.at(1)] = std::move(row.at(2));
                          });
  return taken;
}

std::uint64_t lease_floor(sql_connection& connection) {
  return connection.select<std::uint64_t>(concat({"SELECT ", floor_of_leases})).at(0);
}

// It is a lease like those of keys, so that a restore raises it with them.
void set_lease_floor(sql_connection& connection, std::uint64_t fencing) {
  connection.execute(R"(
      INSERT INTO troupe_leases (name, owner, fencing, expires_ms) VALUES (':floor', '#', $1, 0)
      ON CONFLICT (name) DO UPDATE SET fencing = excluded.fencing)",
                     {static_cast<std::int64_t>(fencing)});
}

std::map<std::string, std::string> read_values(sql_connection& connection, const std::string& lease,
                                               const std::vector<std::string>& keys) {
  std::vector<sql_value> parameters{lease};
  parameters.insert(parameters.end(), keys.begin(), keys.end());
  std::map<std::string, std::string> values;
  connection.for_each_row(
      concat({"SELECT key, value FROM troupe_values WHERE lease = $1 AND key IN (",
              parameter_list(2, keys.size()), ")"}),
      parameters, [&](std::vector<std::string>& row) { values[row.at(0)] = std::move(row.at(1)); });
  return values;
}

std::optional<std::string> read_value(sql_connection& connection, const std::string& lease,
                                      const std::string& key) {
  auto rows = connection.execute("SELECT value FROM troupe_values WHERE lease = $1 AND key = $2",
                                 {lease, key});
  if (rows.empty()) return std::nullopt;
  return std::move(rows[0].at(0));
}

}  // namespace troupe::store
