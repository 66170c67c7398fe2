#include "runtime/modules/anomalies/learned_table.hpp"

#include <troupe/personal_data.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::anomalies {
namespace {

// No other transaction runs meanwhile, in the whole database.
constexpr std::ptrdiff_t series_in_transaction = 32;
constexpr std::int64_t keep_ms = std::chrono::milliseconds(std::chrono::days(30)).count();

std::string table_with(std::string_view bytes_type) {
  return concat(
      {"CREATE TABLE anomaly_series (node TEXT NOT NULL, series TEXT NOT NULL, time_ms BIGINT NOT "
       "NULL, state ",
       bytes_type,
       " NOT NULL, PRIMARY KEY (node, series));"
       "CREATE INDEX anomaly_series_by_time ON anomaly_series (time_ms)"});
}

}  // namespace

std::vector<migration> learned_table::migrations() {
  return {{.sql = "",
           .sqlite = table_with("BLOB"),
           .postgresql = table_with("BYTEA"),
           .keeps_older_programs = true}};
}

result<std::set<std::string>> learned_table::names() const {
  std::set<std::string> out;
  if (!store_.exists()) return out;
  const auto rows = store_.query("SELECT series FROM anomaly_series WHERE node = $1", {node_});
  if (!rows) return rows.error();
  for (const auto& row : *rows) out.insert(row.at(0));
  return out;
}

result<std::optional<std::string>> learned_table::read(const std::string& series) const {
  const auto rows = store_.query("SELECT state FROM anomaly_series WHERE node = $1 AND series = $2",
                                 {node_, series});
  if (!rows) return rows.error();
  return rows->empty() ? std::optional<std::string>() : std::optional(rows->front().at(0));
}

error learned_table::write(std::map<std::string, std::string>& states) const {
  while (!states.empty()) {
    const auto end = std::next(states.begin(), std::min(std::ssize(states), series_in_transaction));
    auto problem = store_.transaction([&](store::sql_connection& connection) {
      if (!has_legal_hold(connection)) {
        connection.execute("DELETE FROM anomaly_series WHERE time_ms < troupe_now() - $1",
                           {keep_ms});
      }
      for (auto state = states.begin(); state != end; ++state) {
        connection.execute(
            "INSERT INTO anomaly_series (node, series, time_ms, state) VALUES ($1, $2, "
            "troupe_now(), $3) ON CONFLICT (node, series) DO UPDATE SET time_ms = "
            "excluded.time_ms, state = excluded.state",
            {node_, state->first, store::blob{state->second}});
      }
    });
    if (problem) return problem;
    states.erase(states.begin(), end);
  }
  return {};
}

}  // namespace troupe::anomalies
