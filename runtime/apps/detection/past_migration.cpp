#include "runtime/apps/detection/past_migration.hpp"

#include <fmt/core.h>

#include <set>

namespace troupe::detection {
namespace {

std::string plain_rows_query(std::size_t max_rows) {
  return fmt::format(
      "SELECT host, peer, service FROM detection_past WHERE input = $1 AND host NOT LIKE '{}' AND "
      "format <= {} LIMIT {}",
      past_cipher::host_pattern, past_row::latest_format, max_rows);
}

// Of a row that is there in both forms, the encrypted one holds. The other is from a node that could not read
// it, and so has begun anew.
void encrypt_some_rows(store::sql_connection& connection, const past_cipher& cipher,
                       const std::string& input) {
  constexpr std::size_t transaction_rows = 500;
  using stored_row =
      std::tuple<std::string, std::string, std::string, std::string, std::int64_t, std::int64_t>;
  const auto rows = connection.select<stored_row>(
      fmt::format("DELETE FROM detection_past WHERE input = $1 AND (host, peer, service) IN ({}) "
                  "RETURNING host, peer, service, facts, format, time_ms",
                  plain_rows_query(transaction_rows)),
      {input});
  if (rows.empty()) return;
  std::set<std::array<std::string, 3>> keys;
  std::string tuples;
  std::vector<store::sql_value> values{input};
  for (const auto& [host, peer, service, facts, format, time_ms] : rows) {
    const past_row row =
        cipher.encrypt({.host = host, .peer = peer, .service = service, .facts = facts});
    // A redaction can make two signs the same, and PostgreSQL rejects a statement that has a key twice.
    if (!keys.insert({row.host, row.peer, row.service}).second) continue;
    const std::size_t used = values.size();
    tuples += fmt::format("{}($1, ${}, ${}, ${}, ${}, ${}, ${})", used > 1 ? ", " : "", used + 1,
                          used + 2, used + 3, used + 4, used + 5, used + 6);
    values.insert(values.end(), {row.host, row.peer, row.service, row.facts, format, time_ms});
  }
  cipher.pseudonyms().record_key(connection);
  connection.execute_list(
      fmt::format("INSERT INTO detection_past (input, host, peer, service, facts, format, time_ms) "
                  "VALUES {} ON CONFLICT (input, host, peer, service) DO NOTHING",
                  tuples),
      values);
}

}  // namespace

error encrypt_plain_rows(const durable_store& database, const past_cipher& cipher,
                         const std::string& input, const std::stop_token& stop) {
  const auto encrypt = [&](store::sql_connection& connection) {
    encrypt_some_rows(connection, cipher, input);
  };
  while (cipher.pseudonyms().is_enabled() && !stop.stop_requested()) {
    const result<store::sql_rows> plain = database.query(plain_rows_query(1), {input});
    if (!plain) return plain.error();
    if (plain->empty()) break;
    if (error problem = database.transaction(encrypt)) return problem;
  }
  return {};
}

error encrypt_all_plain_rows(const durable_store& database, const past_cipher& cipher,
                             const std::stop_token& stop) {
  if (!cipher.pseudonyms().is_enabled() || !database.exists()) return {};
  const auto inputs = database.select<std::string>("SELECT DISTINCT input FROM detection_past");
  if (!inputs) return inputs.error();
  for (const std::string& input : *inputs)
    if (error problem = encrypt_plain_rows(database, cipher, input, stop)) return problem;
  return {};
}

}  // namespace troupe::detection
