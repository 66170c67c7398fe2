#include "runtime/modules/alerts/alert_tables.hpp"

#include <troupe/personal_data.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include <algorithm>

// The names of the members are the stored format.
namespace nlohmann {

template <>
struct adl_serializer<troupe::alerts::store_time> {
  static void to_json(json& out, troupe::alerts::store_time time) { out = time.count(); }
  static void from_json(const json& in, troupe::alerts::store_time& time) {
    time = troupe::alerts::store_time(in.get<std::int64_t>());
  }
};

}  // namespace nlohmann

namespace troupe::alerts {

// An older node neither writes `is_resolved_by_person` nor keeps it.
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(alert, rule, severity, labels, group, inhibited_by,
                                                summary, detail, is_firing, is_resolved_by_person,
                                                nodes, since, ended)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(node_report, name, time, alerts)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(silence, id, rule, labels, until, user, reason)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(history_entry, time, event, rule, severity, labels, detail)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(notification, id, incident, group, time, is_repeat, alerts)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(alert_group::member, content, is_notified)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(alert_group, members, started, last_change, last_sent, last_seen,
                                   notifications)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(ledger, reports, active, silences, groups)

namespace {

constexpr int record_version = 1;
constexpr std::int64_t max_history_entries = 100'000;
constexpr const char* ledger_query = "SELECT troupe_now(), record FROM alert_ledger";
constexpr const char* channels_query =
    "SELECT channel, count(*), max(problem) FROM alert_outbox LEFT JOIN alert_channels ON name = "
    "channel GROUP BY channel";

template <class Record>
std::string encode_record(const Record& record) {
  nlohmann::json out = record;
  out["version"] = record_version;
  return out.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

template <class Record>
Record decode_record(const std::string& text) try {
  const auto in = nlohmann::json::parse(text);
  if (in.at("version") == record_version) return in.get<Record>();
  throw store::sql_error(errc::bad_config,
                         "a newer release has written the alerts; upgrade this node", true);
} catch (const nlohmann::json::exception&) {
  throw store::sql_error(errc::bad_config, "a record of the tables alert_* is damaged", true);
}

stored_view view_in(const store::sql_rows& ledger_rows, const store::sql_rows& channel_rows) {
  if (ledger_rows.empty())
    throw store::sql_error(errc::bad_config, "the table alert_ledger has lost its row", true);
  const std::vector<std::string>& row = ledger_rows.front();
  stored_view view{.now = store_time(std::stoll(row.at(0)))};
  if (!row.at(1).empty()) view.state = decode_record<ledger>(row.at(1));
  for (const auto& each : channel_rows)
    view.channels[each.at(0)] = {std::stoul(each.at(1)), each.at(2)};
  return view;
}

history_entry delivery_entry(store_time now, std::string_view event, const std::string& channel,
                             const notification& message, std::string_view problem) {
  return {.time = now,
          .event = std::string(event),
          .rule = message.alerts.empty() ? message.group : message.alerts.front().rule,
          .severity = std::string(to_string(message.severity())),
          .labels = {{"channel", channel}},
          .detail = concat({message.is_resolved() ? "resolved " : "firing ", message.id,
                            problem.empty() ? "" : ": ", problem})};
}

}  // namespace

std::vector<std::string> table_names() {
  return {"alert_ledger", "alert_outbox", "alert_channels", "alert_history"};
}

std::vector<migration> migrations() {
  return {{.sql = R"(
      CREATE TABLE alert_ledger (record TEXT NOT NULL);
      INSERT INTO alert_ledger (record) VALUES ('');
      CREATE TABLE alert_outbox (sequence BIGINT PRIMARY KEY, channel TEXT NOT NULL, id TEXT NOT NULL,
                                 time_ms BIGINT NOT NULL, record TEXT NOT NULL);
      CREATE TABLE alert_channels (name TEXT PRIMARY KEY, next_ms BIGINT NOT NULL, holder TEXT NOT NULL,
                                   failures BIGINT NOT NULL, problem TEXT NOT NULL);
      CREATE TABLE alert_history (sequence BIGINT PRIMARY KEY, time_ms BIGINT NOT NULL,
                                  rule_name TEXT NOT NULL, record TEXT NOT NULL);
      CREATE INDEX alert_history_by_time ON alert_history (time_ms))",
           .keeps_older_programs = true},
          {.sql = "ALTER TABLE alert_ledger ADD COLUMN id BIGINT NOT NULL DEFAULT 1",
           .postgresql = "ALTER TABLE alert_ledger ADD PRIMARY KEY (id)",
           .keeps_older_programs = true}};
}

result<stored_view> read_view(const durable_store& source) try {
  const auto ledger_rows = source.query(ledger_query);
  if (!ledger_rows) return ledger_rows.error();
  const auto channel_rows = source.query(channels_query);
  if (!channel_rows) return channel_rows.error();
  return view_in(*ledger_rows, *channel_rows);
} catch (const store::sql_error& damage) {
  return error{damage.code, damage.what()};
}

result<history> read_history(const durable_store& source, const std::string& rule,
                             std::int64_t max_entries) try {
  const auto rows = source.query(
      "SELECT record FROM alert_history WHERE CAST($1 AS TEXT) IN ('', rule_name) ORDER BY "
      "sequence "
      "DESC LIMIT $2",
      {rule, max_entries});
  if (!rows) return rows.error();
  history entries;
  for (const auto& row : *rows) entries.push_back(decode_record<history_entry>(row.at(0)));
  std::ranges::reverse(entries);
  return entries;
} catch (const store::sql_error& damage) {
  return error{damage.code, damage.what()};
}

stored_view read_view(sql_connection& connection) {
  const store::sql_rows ledger_rows = connection.execute(ledger_query);
  return view_in(ledger_rows, connection.execute(channels_query));
}

void write_ledger(sql_connection& connection, const ledger& state) {
  connection.execute("UPDATE alert_ledger SET record = $1", {encode_record(state)});
}

void append_history(sql_connection& connection, const history& entries) {
  for (const history_entry& entry : entries) {
    connection.execute(
        "INSERT INTO alert_history (sequence, time_ms, rule_name, record) VALUES ((SELECT "
        "coalesce(max(sequence), 0) + 1 FROM alert_history), $1, $2, $3)",
        {entry.time.count(), entry.rule, encode_record(entry)});
  }
}

void append_notification(sql_connection& connection, const std::string& channel,
                         const notification& message) {
  connection.execute(
      "INSERT INTO alert_outbox (sequence, channel, id, time_ms, record) VALUES ((SELECT "
      "coalesce(max(sequence), 0) + 1 FROM alert_outbox), $1, $2, $3, $4)",
      {channel, message.id, message.time.count(), encode_record(message)});
}

void remove_expired(sql_connection& connection, store_time now, store_time keep_history) {
  const store::sql_rows expired =
      connection.execute("DELETE FROM alert_outbox WHERE time_ms < $1 RETURNING channel, record",
                         {(now - ledger::max_age).count()});
  for (const auto& row : expired) {
    append_history(connection, {delivery_entry(now, "dropped", row.at(0),
                                               decode_record<notification>(row.at(1)),
                                               "it has waited for 7 days")});
  }
  if (has_legal_hold(connection)) return;
  connection.execute("DELETE FROM alert_history WHERE time_ms < $1",
                     {(now - keep_history).count()});
  connection.execute(
      "DELETE FROM alert_history WHERE sequence <= (SELECT max(sequence) FROM alert_history) - $1",
      {max_history_entries});
}

claim claim_notification(sql_connection& connection, const std::string& channel,
                         const std::string& holder, store_time time) {
  const store::sql_rows rows = connection.execute(
      "SELECT record, coalesce(next_ms, 0) - troupe_now(), coalesce(failures, 0) FROM alert_outbox "
      "LEFT JOIN alert_channels ON name = channel WHERE channel = $1 ORDER BY sequence LIMIT 1",
      {channel});
  if (rows.empty()) return {};
  const std::vector<std::string>& row = rows.front();
  if (const store_time wait(std::stoll(row.at(1))); wait.count() > 0) return {.wait = wait};
  connection.execute(
      "INSERT INTO alert_channels (name, next_ms, holder, failures, problem) VALUES ($1, "
      "troupe_now() + $2, $3, 0, '') ON CONFLICT (name) DO UPDATE SET next_ms = excluded.next_ms, "
      "holder = excluded.holder",
      {channel, time.count(), holder});
  return {.message = decode_record<notification>(row.at(0)), .failures = std::stoll(row.at(2))};
}

// An outage is one entry of the history, and the refreshes of an Alertmanager are none.
void finish_claim(sql_connection& connection, const channel_route& route, const std::string& holder,
                  const notification& message, const delivery_decision& decision,
                  const std::string& problem) {
  const bool has_failed = decision.outcome == delivery_outcome::failed;
  const store::sql_rows held = connection.execute(
      "UPDATE alert_channels SET next_ms = troupe_now() + $1, holder = '', failures = (failures + "
      "1) "
      "* $2, problem = $3 WHERE name = $4 AND holder = $5 RETURNING failures",
      {std::chrono::ceil<store_time>(decision.pause).count(), std::int64_t{has_failed ? 1 : 0},
       has_failed ? problem : "", route.channel, holder});
  const bool is_news =
      has_failed
          ? !held.empty() && held[0].at(0) == "1"
          : !connection
                 .execute("DELETE FROM alert_outbox WHERE channel = $1 AND id = $2 RETURNING 1",
                          {route.channel, message.id})
                 .empty();
  const bool is_refresh = route.needs_refresh && message.is_repeat && problem.empty();
  if (!is_news || is_refresh) return;
  const store_time now(std::stoll(connection.execute("SELECT troupe_now()").at(0).at(0)));
  append_history(connection, {delivery_entry(now, to_string(decision.outcome), route.channel,
                                             message, problem)});
}

void resume_channel(sql_connection& connection, const std::string& channel) {
  connection.execute(
      "UPDATE alert_channels SET next_ms = troupe_now() + 1000 WHERE name = $1 AND holder = '' AND "
      "failures > 0",
      {channel});
}

}  // namespace troupe::alerts
