#include "runtime/modules/dead_letters/letter_table.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

namespace troupe::letters {
namespace {

constexpr std::size_t max_reason_bytes = 2000;
constexpr std::string_view due_letters =
    " FROM pipeline_dead_letters WHERE pipeline = $1 AND replay_ms BETWEEN 1 AND troupe_now() ";

/// Letters that wait for a replay count only against twice the limits. Otherwise items that wait for room would
/// keep the credit that the replay needs.
struct letter_usage {
  std::int64_t letters = 0;
  std::int64_t bytes = 0;
  std::int64_t kept_letters = 0;
  std::int64_t kept_bytes = 0;
  std::int64_t last_number = 0;

  auto columns() { return std::tie(letters, bytes, kept_letters, kept_bytes, last_number); }

  [[nodiscard]] bool take_room(std::int64_t size, const dead_letter_limits& limits) {
    if (std::max(kept_letters, letters / 2) >= limits.max_letters ||
        std::max(kept_bytes, bytes / 2) >= limits.max_bytes)
      return false;
    ++letters;
    ++kept_letters;
    ++last_number;
    bytes += size;
    kept_bytes += size;
    return true;
  }
};

// The row of a replay is missing if it was dropped or erased meanwhile, and must not come back.
bool record_death(store::sql_connection& connection, const std::string& pipeline,
                  const letter_death& death, letter_usage& usage,
                  const dead_letter_limits& limits) {
  using store::blob;
  const stored_letter& letter = death.letter;
  const std::string stage = clean_text(death.stage);
  const std::string code(to_string(death.reason.code));
  const std::string reason = clean_text(death.reason.text.substr(0, max_reason_bytes));
  constexpr const char* dies_again = R"(
      UPDATE pipeline_dead_letters SET stage = $1, code = $2, reason = $3, attempts = $4, deaths = deaths + 1,
        replay_ms = 0, replays = CASE WHEN replays > $5 THEN replays ELSE $5 END WHERE id = $6 RETURNING 1)";
  const store::sql_rows known = connection.execute(
      dies_again, {stage, code, reason, death.attempts, letter.replays, letter.id});
  if (!known.empty() || death.is_replay) return true;
  const std::int64_t size = std::ssize(letter.value);
  if (!usage.take_room(size, limits)) return false;
  connection.execute(
      R"(
      INSERT INTO pipeline_dead_letters
      VALUES ($1, $2, $3, troupe_now(), 0, 1, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16))",
      {letter.id, pipeline, usage.last_number, death.attempts, size, stage, code, reason,
       letter.type, letter.replays, blob{letter.identity}, blob{letter.key}, blob{letter.caller},
       blob{letter.routing_key}, blob{death.text}, blob{letter.value}});
  return true;
}

void extend_claim(store::sql_connection& connection, const std::string& id, std::int64_t deaths) {
  connection.execute(
      "UPDATE pipeline_dead_letters SET replay_ms = troupe_now() + 30000 WHERE id = $1 AND deaths "
      "= $2 AND replay_ms > 0",
      {id, deaths});
}

}  // namespace

std::vector<migration> letter_migrations() {
  const auto table_with = [](std::string_view bytes) {
    std::string sql = R"(
      CREATE TABLE pipeline_dead_letters (id TEXT PRIMARY KEY, pipeline TEXT NOT NULL, number BIGINT NOT NULL,
        time_ms BIGINT NOT NULL, replay_ms BIGINT NOT NULL, deaths BIGINT NOT NULL, attempts BIGINT NOT NULL,
        bytes BIGINT NOT NULL, stage TEXT NOT NULL, code TEXT NOT NULL, reason TEXT NOT NULL, type TEXT NOT NULL,
        replays BIGINT NOT NULL)";
    for (const char* column :
         {"item_identity", "item_key", "caller", "routing_key", "item_text", "value"})
      sql += concat({", ", column, " ", bytes, " NOT NULL"});
    return sql +
           "); CREATE INDEX pipeline_dead_letter_states ON pipeline_dead_letters (pipeline, "
           "replay_ms, number, bytes)";
  };
  return {{.sql = {},
           .sqlite = table_with("BLOB"),
           .postgresql = table_with("BYTEA"),
           .keeps_older_programs = true}};
}

std::vector<bool> record_deaths(store::sql_connection& connection, const std::string& pipeline,
                                const std::vector<letter_death>& deaths,
                                const dead_letter_limits& limits) {
  constexpr const char* sums = R"(
      SELECT COUNT(*), COALESCE(SUM(bytes), 0), COUNT(*) FILTER (WHERE replay_ms = 0),
        COALESCE(SUM(bytes) FILTER (WHERE replay_ms = 0), 0), COALESCE(MAX(number), 0)
      FROM pipeline_dead_letters WHERE pipeline = $1)";
  letter_usage usage = connection.select<letter_usage>(sums, {pipeline}).at(0);
  std::vector<bool> recorded;
  recorded.reserve(deaths.size());
  for (const letter_death& death : deaths)
    recorded.push_back(record_death(connection, pipeline, death, usage, limits));
  return recorded;
}

result<bool> has_due_letters(const durable_store& database, const std::string& pipeline) {
  const result<store::sql_rows> rows =
      database.query(concat({"SELECT 1", due_letters, "LIMIT 1"}), {pipeline});
  if (!rows) return rows.error();
  return !rows->empty();
}

std::vector<stored_letter> claim_letters(store::sql_connection& connection,
                                         const std::string& pipeline, const letter_claims& held,
                                         std::size_t max_count) {
  for (const auto& [id, deaths] : held) extend_claim(connection, id, deaths);
  const std::string oldest = concat(
      {"SELECT id, type, item_identity, item_key, caller, routing_key, value, deaths, replays",
       due_letters, "ORDER BY number LIMIT ", std::to_string(max_count)});
  std::vector<stored_letter> claimed;
  for (stored_letter& letter : connection.select<stored_letter>(oldest, {pipeline})) {
    if (held.contains(letter.id)) continue;
    extend_claim(connection, letter.id, letter.deaths);
    claimed.push_back(std::move(letter));
  }
  return claimed;
}

void delete_replayed(store::sql_connection& connection, const letter_claims& finished) {
  for (const auto& [id, deaths] : finished)
    connection.execute(
        "DELETE FROM pipeline_dead_letters WHERE id = $1 AND deaths = $2 AND replay_ms > 0",
        {id, deaths});
}

}  // namespace troupe::letters
