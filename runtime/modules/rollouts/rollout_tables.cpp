#include "runtime/modules/rollouts/rollout_tables.hpp"

#include <troupe/audit.hpp>
#include <troupe/store_watch.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::rollouts {
namespace {

constexpr std::int64_t reward_life_ms = 60'000;

template <class Record>
std::map<std::string, Record> decode_rows(const store::sql_rows& rows) {
  std::map<std::string, Record> out;
  for (const auto& row : rows) out.emplace(row.at(0), decode<Record>(row.at(1)));
  return out;
}

std::string pseudonym_of(sql_connection& connection, const std::string& user,
                         std::uint64_t random) {
  connection.execute(
      "INSERT INTO rollout_people (name, pseudonym) VALUES ($1, $2) ON CONFLICT (name) DO NOTHING",
      {user, concat({"person-", hex_number(random, 16)})});
  return connection.execute("SELECT pseudonym FROM rollout_people WHERE name = $1", {user})
      .at(0)
      .at(0);
}

}  // namespace

std::vector<std::string> table_names() {
  return {"rollout_head",    "rollout_plans",   "rollout_gates", "rollout_nodes",
          "rollout_tallies", "rollout_rewards", "rollout_people"};
}

std::vector<migration> migrations() {
  return {{R"(
      CREATE TABLE rollout_head (revision BIGINT NOT NULL);
      INSERT INTO rollout_head (revision) VALUES (0);
      CREATE TABLE rollout_plans (service TEXT PRIMARY KEY, record TEXT NOT NULL);
      CREATE TABLE rollout_gates (name TEXT PRIMARY KEY, record TEXT NOT NULL);
      CREATE TABLE rollout_nodes (node TEXT PRIMARY KEY, time_ms BIGINT NOT NULL, record TEXT NOT NULL);
      CREATE TABLE rollout_tallies (service TEXT NOT NULL, node TEXT NOT NULL, rollout BIGINT NOT NULL,
                                    record TEXT NOT NULL, PRIMARY KEY (service, node));
      CREATE TABLE rollout_rewards (sequence BIGINT PRIMARY KEY, node TEXT NOT NULL,
                                    time_ms BIGINT NOT NULL, record TEXT NOT NULL);
      CREATE TABLE rollout_people (name TEXT PRIMARY KEY, pseudonym TEXT NOT NULL))"},
          {.sql = "ALTER TABLE rollout_head ADD COLUMN id BIGINT NOT NULL DEFAULT 1",
           .postgresql = "ALTER TABLE rollout_head ADD PRIMARY KEY (id)",
           .keeps_older_programs = true}};
}

error read_tables(const durable_store& source, const std::function<void(sql_connection&)>& work) {
  error damage;  // It is no failure of the database.
  error problem = source.read([&](sql_connection& connection) {
    try {
      work(connection);
    } catch (const store::sql_error&) {
      throw;
    } catch (const std::exception& failure) {
      damage = {errc::bad_config, failure.what()};
    }
  });
  return problem ? problem : damage;
}

table_head read_head(sql_connection& connection) {
  return connection.select<table_head>("SELECT revision, troupe_now() FROM rollout_head").at(0);
}

void raise_revision(sql_connection& connection) {
  connection.execute("UPDATE rollout_head SET revision = revision + 1");
}

std::map<std::string, plan> read_plans(sql_connection& connection) {
  return decode_rows<plan>(connection.execute("SELECT service, record FROM rollout_plans"));
}

std::optional<plan> read_plan(sql_connection& connection, const std::string& service) {
  const auto rows =
      connection.execute("SELECT record FROM rollout_plans WHERE service = $1", {service});
  return rows.empty() ? std::nullopt : std::optional(decode<plan>(rows[0].at(0)));
}

void write_plan(sql_connection& connection, const std::string& service, const plan& changed) {
  connection.execute(
      "INSERT INTO rollout_plans (service, record) VALUES ($1, $2) ON CONFLICT (service) DO UPDATE "
      "SET record = excluded.record",
      {service, encode(changed)});
  connection.execute("DELETE FROM rollout_tallies WHERE service = $1 AND rollout <> $2",
                     {service, static_cast<std::int64_t>(changed.latest.id)});
  raise_revision(connection);
}

gate_map read_gates(sql_connection& connection) {
  return decode_rows<gate_rule>(connection.execute("SELECT name, record FROM rollout_gates"));
}

std::optional<gate_rule> read_gate(sql_connection& connection, const std::string& name) {
  const auto rows = connection.execute("SELECT record FROM rollout_gates WHERE name = $1", {name});
  return rows.empty() ? std::nullopt : std::optional(decode<gate_rule>(rows[0].at(0)));
}

void write_gate(sql_connection& connection, const std::string& name,
                const std::optional<gate_rule>& rule) {
  connection.execute("DELETE FROM rollout_gates WHERE name = $1", {name});
  if (rule)
    connection.execute("INSERT INTO rollout_gates (name, record) VALUES ($1, $2)",
                       {name, encode(*rule)});
  const std::uint64_t running = rule && rule->is_opening() ? rule->opening->id : 0;
  connection.execute("DELETE FROM rollout_tallies WHERE service = $1 AND rollout <> $2",
                     {tally_name_of_gate(name), static_cast<std::int64_t>(running)});
  raise_revision(connection);
}

// A node may report before its first heartbeat, so a fresh row counts too.
node_reports read_other_nodes(sql_connection& connection, const std::string& own_id) {
  const std::vector<present_node> present = present_nodes(connection);
  node_reports out;
  for (const auto& [id, record, age] :
       connection.select<std::tuple<std::string, std::string, std::chrono::milliseconds>>(
           "SELECT node, record, troupe_now() - time_ms FROM rollout_nodes WHERE node <> $1",
           {own_id})) {
    if (std::ranges::binary_search(present, id, {}, &present_node::id) ||
        age < store_presence::life)
      out.emplace(id, decode<node_report>(record));
  }
  return out;
}

void write_node(sql_connection& connection, const std::string& id,
                const std::optional<node_report>& report) {
  connection.execute("DELETE FROM rollout_nodes WHERE node = $1 OR time_ms <= troupe_now() - $2",
                     {id, store_presence::life.count()});
  if (!report) return;
  connection.execute(
      "INSERT INTO rollout_nodes (node, time_ms, record) VALUES ($1, troupe_now(), $2)",
      {id, encode(*report)});
}

step_tally read_other_tallies(sql_connection& connection, const std::string& service,
                              const rollout& running, const std::string& own_id) {
  step_tally sum = running.empty_tally();
  const auto rows = connection.execute(
      "SELECT record FROM rollout_tallies WHERE service = $1 AND node <> $2 ORDER BY node",
      {service, own_id});
  for (const auto& row : rows) sum.add(decode<step_tally>(row.at(0)));
  return sum;
}

void write_tally(sql_connection& connection, const std::string& service, const std::string& id,
                 const step_tally& tally) {
  connection.execute(
      "INSERT INTO rollout_tallies (service, node, rollout, record) VALUES ($1, $2, $3, $4) ON "
      "CONFLICT (service, node) DO UPDATE SET rollout = excluded.rollout, record = excluded.record",
      {service, id, static_cast<std::int64_t>(tally.rollout), encode(tally)});
}

std::vector<passed_reward> read_rewards(sql_connection& connection, const std::string& own_id,
                                        std::int64_t& sequence) {
  std::vector<passed_reward> out;
  const auto rows = connection.execute(
      "SELECT sequence, record FROM rollout_rewards WHERE sequence > $1 AND node <> $2 ORDER BY "
      "sequence",
      {sequence, own_id});
  for (const auto& row : rows) {
    std::ranges::move(decode<reward_batch>(row.at(1)).rewards, std::back_inserter(out));
    sequence = std::stoll(row.at(0));
  }
  return out;
}

// The newest row always stays, so that the numbers never begin again.
void write_rewards(sql_connection& connection, const std::string& id, const reward_batch& batch) {
  connection.execute(
      "INSERT INTO rollout_rewards (sequence, node, time_ms, record) VALUES ((SELECT "
      "coalesce(max(sequence), 0) + 1 FROM rollout_rewards), $1, troupe_now(), $2)",
      {id, encode(batch)});
  connection.execute("DELETE FROM rollout_rewards WHERE time_ms < troupe_now() - $1",
                     {reward_life_ms});
}

error check_note(const order_note& note) {
  if (note.reason.size() <= 500 && note.user.size() <= max_caller_bytes) return {};
  return {errc::bad_input, "a reason has 500 bytes at most, and the name of a user 256"};
}

void record_change(sql_connection& connection, std::string_view kind, const std::string& subject,
                   const change& happened, const order_note* note, std::uint64_t random) {
  if (happened.action.empty()) return;
  std::string user = note == nullptr ? "judge" : "program";
  if (note != nullptr && !note->user.empty())
    user = pseudonym_of(connection, clean_text(note->user), mix(random, 3));
  const bool has_reason = note != nullptr && !note->reason.empty();
  const std::string detail =
      concat({subject, ": ", std::string_view(happened.detail).substr(0, 1000),
              has_reason ? "; reason: " : "", has_reason ? note->reason : ""});
  // The detail of a gate may name tenants.
  const std::size_t public_bytes =
      subject.size() + 2 +
      (kind == "gate" ? 0 : std::min<std::size_t>(happened.detail.size(), 1000));
  store::append_audit(connection, {user, concat({kind, " ", happened.action}), clean_text(detail)},
                      {.id = hex_number(mix(random, 1), 16) + hex_number(mix(random, 2), 16),
                       .public_bytes = clean_text(detail.substr(0, public_bytes)).size(),
                       .seals_user = false});
}

std::vector<history_entry> read_history(sql_connection& connection, const std::string& subject,
                                        std::int64_t max_entries) {
  const auto rows = connection.execute(
      concat({"SELECT time_ms, coalesce(name, plain_user), action, plain_detail FROM ",
              store::unsealed_audit(connection),
              R"( LEFT JOIN rollout_people ON pseudonym = user_name
         WHERE (action LIKE 'rollout %' OR action LIKE 'gate %' OR action LIKE 'model %')
           AND substr(plain_detail, 1, length(CAST($1 AS TEXT))) = $1
         ORDER BY sequence DESC LIMIT $2)"}),
      {subject.empty() ? "" : clean_text(subject) + ": ", max_entries});
  std::vector<history_entry> out;
  for (auto row = rows.rbegin(); row != rows.rend(); ++row) {
    const std::string& detail = row->at(3);
    const std::size_t colon = std::min(detail.find(": "), detail.size());
    out.push_back({store_time(std::stoll(row->at(0))), row->at(1), row->at(2),
                   detail.substr(0, colon), detail.substr(std::min(colon + 2, detail.size()))});
  }
  return out;
}

bool forget_user(sql_connection& connection, const std::string& user) {
  return !connection
              .execute("DELETE FROM rollout_people WHERE name = $1 RETURNING 1", {clean_text(user)})
              .empty();
}

}  // namespace troupe::rollouts
