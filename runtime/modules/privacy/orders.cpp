#include "runtime/modules/privacy/orders.hpp"

#include <troupe/store_watch.hpp>

#include "runtime/modules/privacy/row_changes.hpp"

namespace troupe::privacy {
namespace {

// Returns false while a node that began without a store may not have noticed the new tables.
bool read_absent_nodes(sql_connection& connection, std::int64_t order, order_outcome& out) {
  out = {};
  const std::vector<present_node> present = present_nodes(connection, node_life);
  // A node may have a row before its first heartbeat, and an erasure must wait for it.
  const auto rows =
      connection.select<std::tuple<std::string, std::string, bool, std::int64_t>>(R"(
      SELECT id, name, stopped, troupe_now() - time_ms FROM privacy_nodes WHERE started_after < $1
        AND id NOT IN (SELECT node FROM privacy_replies WHERE number = $1) ORDER BY name)",
                                                                                  {order});
  for (const auto& [id, name, has_stopped, age_ms] : rows) {
    const bool is_alive = std::ranges::binary_search(present, id, {}, &present_node::id) ||
                          age_ms < node_life.count();
    std::vector<std::string>& names = is_alive && !has_stopped ? out.unresponsive : out.down;
    if (names.empty() || names.back() != name) names.push_back(name);
  }
  return number_in(connection.execute(
             "SELECT abs(troupe_now() - time_ms) FROM privacy_orders WHERE number = 0")) >
         2 * store_watcher::period_without_store.count();
}

}  // namespace

// Of a node, `home` is the same after a restart, and `finished` is the order up to which it has done all.
// Order 0 has the time at which the tables were made. A hold without a pseudonym repeats its subject.
std::vector<migration> privacy_migrations() {
  return {{.sql = R"(
      CREATE TABLE privacy_orders (number BIGINT PRIMARY KEY, kind TEXT NOT NULL, subject TEXT NOT NULL,
                                   erasure BIGINT NOT NULL, time_ms BIGINT NOT NULL);
      INSERT INTO privacy_orders VALUES (0, '', '', 0, troupe_now());
      CREATE TABLE privacy_replies (number BIGINT NOT NULL, node TEXT NOT NULL, record TEXT NOT NULL,
                                    PRIMARY KEY (number, node));
      CREATE TABLE privacy_nodes (id TEXT PRIMARY KEY, name TEXT NOT NULL, home TEXT NOT NULL,
                                  started_after BIGINT NOT NULL, finished BIGINT NOT NULL,
                                  stopped BIGINT NOT NULL, time_ms BIGINT NOT NULL);
      CREATE TABLE privacy_holds (id BIGINT PRIMARY KEY, subject TEXT NOT NULL, user_name TEXT NOT NULL,
                                  reason TEXT NOT NULL, time_ms BIGINT NOT NULL, pseudonym TEXT NOT NULL);
      CREATE TABLE privacy_blocked (erasure BIGINT PRIMARY KEY, subject TEXT NOT NULL);
      CREATE TABLE privacy_audit_texts (seal TEXT PRIMARY KEY, salt TEXT NOT NULL,
                                        user_name TEXT NOT NULL, detail TEXT NOT NULL);
      CREATE INDEX privacy_audit_texts_by_user ON privacy_audit_texts (user_name))",
           .keeps_older_programs = true},
          {.sql = R"(
      CREATE TABLE privacy_erasures (erasure BIGINT PRIMARY KEY, time_ms BIGINT NOT NULL, salt TEXT NOT NULL,
                                     digest TEXT NOT NULL, name_bytes BIGINT NOT NULL,
                                     address_bytes BIGINT NOT NULL, capitals TEXT NOT NULL,
                                     fingerprint TEXT NOT NULL, is_complete BIGINT NOT NULL))",
           .keeps_older_programs = true}};
}

std::vector<data_declaration> privacy_declarations() {
  const char* briefly = "until the nodes have replied";
  return {
      {.name = "privacy_nodes"},
      {.name = "privacy_orders", .holds = "the subject of an export or erasure", .kept = briefly},
      {.name = "privacy_replies",
       .holds = "what nodes have found for an export",
       .kept = briefly,
       .key = {"number", "node"},
       .columns = {{"record", data_form::bytes}}},
      {.name = "privacy_holds",
       .holds = "whose data are held, by whom and why",
       .kept = "until the release",
       .key = {"id"},
       .columns = {{"subject", data_form::user}, {"user_name", data_form::user}, {"reason"}}},
      {.name = "privacy_blocked",
       .holds = "the subject of an erasure that a legal hold has blocked",
       .kept = "until it is erased again after the release",
       .key = {"erasure"},
       .columns = {{"subject", data_form::user, on_erasure::remove_row}}},
      {.name = "privacy_erasures",
       .holds = "salted hashes of erased subjects, by which a restore erases them again",
       .kept = "for ever; set its retention to the age of your oldest backup",
       .key = {"erasure"},
       .time_column = "time_ms"},
      {.name = audit_texts_table,
       .holds = "users and details of audit records",
       .kept = "until they are erased",
       .key = {"seal"},
       .columns = {{"user_name", data_form::user}, {"detail"}}},
      {.name = "log files",
       .medium = data_medium::unreachable,
       .holds = "addresses of clients, users and alerts",
       .kept = "rotate log.file, or the journal"},
      {.name = "tokens",
       .medium = data_medium::unreachable,
       .holds = "the names of users",
       .kept = "remove the line from the .hashes file beside http.token_file"},
      {.name = "files of users",
       .medium = data_medium::unreachable,
       .holds = "captures, imports, configurations, and what commands have written",
       .kept = "delete them"}};
}

order_outcome ask_nodes(const privacy_request& request, const char* kind,
                        const std::string& subject, std::int64_t erasure) {
  const durable_store& database = request.database;
  const thread_clock& clock = *request.clock;
  std::int64_t order = 0;
  throw_if(database.transaction([&](sql_connection& connection) {
    order = number_in(connection.execute("SELECT max(number) + 1 FROM privacy_orders"));
    connection.execute("INSERT INTO privacy_orders VALUES ($1, $2, $3, $4, troupe_now())",
                       {order, kind, subject, erasure});
  }));
  const time_point deadline = clock.now() + request.data.settings().of<privacy_settings>().wait;
  order_outcome out;
  for (bool is_done = false; !is_done && !request.should_stop() && clock.now() < deadline;) {
    // The database passes on no event from other processes. A simulation lets time pass only up to its last
    // event, and the watcher has one within the longer pause.
    if (!pause_for(clock, store_watcher::period / 5) &&
        !pause_for(clock, store_watcher::period_without_store))
      break;
    throw_if(database.read([&](sql_connection& connection) {
      is_done = read_absent_nodes(connection, order, out) && out.unresponsive.empty();
    }));
  }
  store::sql_rows replies;
  throw_if(database.transaction([&](sql_connection& connection) {
    read_absent_nodes(connection, order, out);
    replies = connection.execute(
        "SELECT record FROM privacy_replies WHERE number = $1 ORDER BY record", {order});
    connection.execute("UPDATE privacy_orders SET subject = '' WHERE number = $1", {order});
    // A command that was killed may have left the subject behind.
    if (erasure > 0)
      connection.execute(
          "UPDATE privacy_orders SET subject = '' WHERE subject = $1 AND number < $2",
          {subject, order});
    remove_abandoned(connection);
  }));
  for (const auto& row : replies) {
    out.replies.push_back(json::parse(row.at(0), nullptr, false));
    if (!out.replies.back().is_object() || out.replies.back()["format"] != reply_format)
      throw_if({errc::bad_input, "a node of a newer release has replied; use that release"});
  }
  return out;
}

void remove_abandoned(sql_connection& connection) {
  connection.execute_script(R"(
      UPDATE privacy_orders SET subject = '' WHERE subject <> '' AND time_ms < troupe_now() - 3600000;
      DELETE FROM privacy_replies WHERE number IN (SELECT number FROM privacy_orders WHERE subject = '');
      DELETE FROM privacy_nodes WHERE time_ms < troupe_now() - 2592000000)");
}

}  // namespace troupe::privacy
