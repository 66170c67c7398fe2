#include "runtime/modules/privacy/compliance.hpp"

#include <troupe/alerts.hpp>
#include <troupe/audit.hpp>
#include <troupe/support/blocking_http.hpp>
#include <troupe/support/text.hpp>
#include <troupe/support/token_file.hpp>

#include <fmt/format.h>

#include <filesystem>

#include "runtime/modules/privacy/operations.hpp"
#include "runtime/modules/privacy/orders.hpp"
#include "runtime/modules/privacy/row_search.hpp"

namespace troupe::privacy {
namespace {

/// A check passes if all its facts are good, and does not apply if it has none.
struct fact {
  bool is_good;
  std::string text;
};
using facts = std::vector<fact>;

fact either(bool is_good, const char* good, const char* bad) {
  return {is_good, is_good ? good : bad};
}

facts check_authentication(const inspected_node& node) {
  const http_section& server = node.settings.http;
  if (!server.trust_loopback || !http::is_loopback(server.address))
    return {{true, "no client is trusted for its address"}};
  facts found{
      {false, "any user of this machine reads without a token; set http.trust_loopback to false"}};
  if (node.data.find("learning_findings") != nullptr && !server.writes_need_operator) {
    found.push_back({false,
                     "with learning.enabled, such a user also adds findings, within the quota of "
                     "guests; set http.writes_need_operator"});
  }
  return found;
}

facts check_secrets(const inspected_node& node) {
  const options& settings = node.settings;
  facts found;
  for (const std::string& file :
       {settings.http.token_file, settings.http.key_file, settings.cluster.key_file,
        settings.store.password_file, settings.cache.redis_password_file,
        settings.of<pseudonym_settings>().key_file, node.database.settings().file}) {
    if (file.empty() || !std::filesystem::exists(file)) continue;
    const auto mode = static_cast<unsigned>(std::filesystem::status(file).permissions());
    found.push_back({(mode & 027U) == 0, fmt::format("{} has mode {:o}", file, mode)});
  }
  return found;
}

facts check_roles(const inspected_node& node) {
  const std::size_t tokens = value_of(http::count_tokens(node.settings.http.token_file));
  if (tokens < 2) return {{false, "all share the token of the administrator; see `token --help`"}};
  return {{true, fmt::format("tokens with a name and a role, beside the administrator's: {}",
                             tokens - 1)}};
}

facts check_encryption(const inspected_node& node) {
  const options& settings = node.settings;
  facts found{either(!settings.http.certificate_file.empty(), "HTTP speaks only TLS",
                     "HTTP is not encrypted; set http.certificate_file and http.key_file")};
  if (settings.cluster.enabled()) {
    found.push_back(either(!settings.cluster.certificate_file.empty(),
                           "the cluster's links use mutual TLS",
                           "the cluster's links are not encrypted; set cluster.certificate_file"));
  }
  if (!settings.store.postgresql.empty()) {
    const store::sql_rows safe =
        value_of(node.database.query("SELECT 1 FROM pg_stat_ssl WHERE pid = pg_backend_pid() AND "
                                     "(ssl OR inet_client_addr() IS NULL)"));
    found.push_back(either(!safe.empty(), "PostgreSQL reports TLS or a Unix socket",
                           "PostgreSQL reports a connection without TLS; set sslmode=verify-full"));
  }
  if (settings.cache.tier != "memory" ||
      node.data.find("responses of services in Redis") != nullptr)
    found.push_back({false, "the connection to Redis cannot be encrypted"});
  return found;
}

facts check_audit_chain(const inspected_node& node) {
  const audit_verdict verdict = value_of(node.database.verify_audit());
  if (!verdict.problem.empty()) return {{false, verdict.problem}};
  if (verdict.records == 0) return {};
  return {{true, fmt::format("{} records, the last with the hash {}", verdict.records,
                             verdict.last_hash)}};
}

facts check_alerting(const inspected_node& node) {
  const auto& alerts = node.settings.of<alerts_settings>();
  facts found;
  for (const auto& [key, value] : alerts.channels) {
    if (key.ends_with(".type") && value != "log")
      found.push_back({true, concat({"alerts.channels.", key, " is ", value})});
  }
  return alerts.enabled && !found.empty()
             ? found
             : facts{{false, "no alert leaves the node; set alerts.channels"}};
}

facts check_changes(const inspected_node& node) {
  store::sql_rows orders;
  throw_if(node.database.read([&](sql_connection& connection) {
    orders = connection.execute(
        concat({"SELECT sequence, action, plain_detail FROM ", store::unsealed_audit(connection),
                " WHERE user_name LIKE 'person-%' AND action <> 'rollout forget' AND time_ms > "
                "troupe_now() - $1 ORDER BY sequence"}),
        {std::chrono::milliseconds(std::chrono::days(90)).count()});
  }));
  if (orders.empty()) return {};
  const std::size_t explained = std::erase_if(
      orders, [](const auto& row) { return row.at(2).find("; reason: ") != std::string::npos; });
  facts found{
      {orders.empty(),
       fmt::format("{} of {} commands to rollouts, gates and models in 90 days have a reason",
                   explained, explained + orders.size())}};
  if (!orders.empty())
    found.push_back({false, fmt::format("the latest without --reason is audit record {}, {}",
                                        orders.back()[0], orders.back()[1])});
  return found;
}

facts check_backups(const inspected_node& node) {
  const store_maintenance last = value_of(node.database.maintenance());
  if (last.last_backup_ms == 0) return {{false, "`store backup` has never run"}};
  const std::chrono::milliseconds age(node.now_ms - last.last_backup_ms);
  const duration max_age = node.settings.of<privacy_settings>().max_backup_age;
  return {{age <= max_age,
           fmt::format("the last backup is {} minutes old; privacy.max_backup_age allows {}",
                       age / std::chrono::minutes(1), max_age / std::chrono::minutes(1))}};
}

facts check_integrity(const inspected_node& node) {
  const store_maintenance last = value_of(node.database.maintenance());
  if (last.last_check_ms == 0) return {{false, "`store check` has never run"}};
  const std::chrono::milliseconds age(node.now_ms - last.last_check_ms);
  facts found{
      {age < std::chrono::days(31),
       fmt::format("`store check` ran {} days ago; 30 are allowed", age / std::chrono::days(1))}};
  for (const std::string& problem : {last.check_problem, last.spot_check_problem}) {
    if (!problem.empty()) found.push_back({false, problem});
  }
  return found;
}

facts check_availability(const inspected_node& node) {
  facts found;
  for (const component_health& each : node.components) {
    if (each.state != health::healthy)
      found.push_back({false, concat({each.name, ": ", each.reason})});
  }
  if (found.empty())
    found.push_back({true, fmt::format("all {} components are healthy", node.components.size())});
  for (const objective_status_ptr& each : node.objectives) {
    if (each->good + each->bad == 0) continue;
    found.push_back({each->state != objective_state::violated,
                     fmt::format("objective {} is {}: {} good, {} bad", each->definition.name,
                                 to_string(each->state), each->good, each->bad)});
  }
  return found;
}

facts check_inventory(const inspected_node& node) {
  std::map<std::string, std::vector<std::string>> tables;
  throw_if(
      node.database.read([&](sql_connection& connection) { tables = stored_tables(connection); }));
  facts found;
  for (const auto& [name, columns] : tables) {
    if (node.data.find(name) == nullptr)
      found.push_back({false, concat({"no module declares the table ", name})});
  }
  return found.empty() ? facts{{true, fmt::format("all {} tables of the database are declared",
                                                  tables.size())}}
                       : found;
}

facts check_retention(const inspected_node& node) {
  selection overdue;
  throw_if(node.database.with_timeout(search_timeout).read([&](sql_connection& connection) {
    overdue = expired_rows(connection, node.data, std::chrono::days(2));
    withhold(connection, node.data, overdue);
  }));
  facts found;
  for (const data_declaration* table : node.data.all()) {
    if (node.data.retention(*table) == duration{0}) continue;
    const std::size_t rows = overdue[table->name].size();
    found.push_back({rows == 0, fmt::format("{}: {}; {} rows are overdue", table->name,
                                            node.data.kept_text(*table), rows)});
  }
  return found;
}

facts check_erasures(const inspected_node& node) {
  const store::sql_rows last = value_of(
      node.database.query("SELECT sequence, action FROM troupe_audit WHERE action IN ('privacy "
                          "erase', 'privacy erased') ORDER BY sequence DESC LIMIT 1"));
  if (last.empty()) return {};
  const bool has_ended = last[0].at(1) == "privacy erased";
  facts found{{has_ended, fmt::format("the last erasure is {}finished: audit record {}",
                                      has_ended ? "" : "not ", last[0][0])}};
  for (const auto& row :
       value_of(node.database.query("SELECT name FROM privacy_nodes WHERE finished < (SELECT "
                                    "max(number) FROM privacy_orders WHERE kind = 'erase')")))
    found.push_back({false, concat({"node ", row.at(0), " has not made up for it"})});
  for (const auto& row :
       value_of(node.database.query("SELECT erasure FROM privacy_blocked ORDER BY erasure")))
    found.push_back({false, concat({"a legal hold has blocked erasure ", row.at(0),
                                    "; erase again after the release"})});
  return found;
}

struct control {
  const char* id;
  const char* criterion;  // of the AICPA's Trust Services Criteria of 2017
  const char* title;
  bool needs_store;
  facts (*check)(const inspected_node&);
};

constexpr std::array<control, 13> soc2_controls{
    {{"access", "CC6.1", "Access needs a token", false, check_authentication},
     {"secrets", "CC6.1", "Other users cannot read secrets or the store", false, check_secrets},
     {"roles", "CC6.3", "People have tokens of their own", false, check_roles},
     {"encryption", "CC6.7", "Connections use encryption", false, check_encryption},
     {"audit_chain", "CC7.2", "The audit chain verifies", true, check_audit_chain},
     {"alerting", "CC7.2", "Alerts have a receiver", false, check_alerting},
     {"changes", "CC8.1", "Changes are recorded with a reason", true, check_changes},
     {"availability", "A1.1", "Availability: health and objectives", false, check_availability},
     {"backups", "A1.2", "Backups are recent", true, check_backups},
     {"integrity", "A1.2", "The store has passed its checks", true, check_integrity},
     {"inventory", "C1.1", "Each table says what it holds", true, check_inventory},
     {"retention", "P4.2", "Personal data expire", true, check_retention},
     {"erasure", "P4.3", "Erasures are finished", true, check_erasures}}};

facts facts_of(const control& checked, const inspected_node& node) try {
  return checked.needs_store && !node.database.exists() ? facts{} : checked.check(node);
} catch (const std::runtime_error& failure) {
  return {{false, concat({"there is no evidence: ", failure.what()})}};
}

}  // namespace

json compliance_report(const inspected_node& node) {
  json report{{"format", 1}, {"node", node.settings.node.name}, {"time_ms", node.now_ms}};
  for (const control& each : soc2_controls) {
    const facts found = facts_of(each, node);
    json evidence = json::array();
    for (const fact& item : found)
      evidence.push_back({{"good", item.is_good}, {"text", item.text}});
    const char* status = std::ranges::all_of(found, &fact::is_good) ? "pass" : "fail";
    report["checks"].push_back({{"id", each.id},
                                {"criterion", each.criterion},
                                {"title", each.title},
                                {"status", found.empty() ? "no_evidence" : status},
                                {"evidence", evidence}});
  }
  report["not_shown"] =
      "encryption of disks and backups; connections to Kafka, collectors and receivers of alerts; "
      "tests of a restore; physical access; people, policies and vendors. This is evidence for an "
      "audit, not an attestation";
  return report;
}

}  // namespace troupe::privacy
