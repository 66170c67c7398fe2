#include "runtime/modules/privacy/operations.hpp"

#include <troupe/audit.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <fmt/format.h>

#include "runtime/modules/privacy/erasure_marks.hpp"
#include "runtime/modules/privacy/key_fingerprints.hpp"
#include "runtime/modules/privacy/orders.hpp"
#include "runtime/modules/privacy/row_changes.hpp"
#include "runtime/modules/privacy/row_export.hpp"

namespace troupe::privacy {
namespace {

/// Returns the number of the audit record, which is also that of an erasure or a hold.
std::int64_t record_request(sql_connection& connection, const privacy_request& request,
                            const std::string& action) {
  const std::string reason = request.data.pseudonyms().apply(clean_text(request.reason));
  if (!find_addresses(request.reason).empty()) request.data.pseudonyms().record_key(connection);
  return store::append_audit(connection,
                             {clean_text(request.user), concat({"privacy ", action}), reason});
}

void add_once(json& list, const json& item) {
  if (std::find(list.begin(), list.end(), item) == list.end()) list.push_back(item);
}

void add_unreached(json& report, const std::string& name, const std::string& holds,
                   const std::string& remedy) {
  add_once(report["not_reached"], {{"name", name}, {"holds", holds}, {"remedy", remedy}});
}

std::string store_name(const privacy_request& request) {
  const store_section& settings = request.database.settings();
  return settings.postgresql.empty() ? settings.file : settings.postgresql;
}

// A wrong name must not pass as an empty store.
void require_tables(const privacy_request& request, const char* remedy) {
  if (value_of(request.database.schema_version()) > 0) return;
  throw_if({errc::bad_input, concat({"there is no store at ", store_name(request),
                                     "; give the nodes' --config, or ", remedy})});
}

/// Rejects a wrong key of pseudonyms. Returns `key_coverage::other_keys`.
std::vector<std::string> check_key(const privacy_request& request, const std::string& subject) {
  if (!request.database.exists()) return {};
  key_coverage coverage;
  throw_if(request.database.with_timeout(search_timeout).read([&](sql_connection& connection) {
    coverage = require_pseudonym_key(connection, request.data, subject);
  }));
  // An erasure removes the proof, and must be repeatable.
  if (coverage.needs_record) {
    throw_if(request.database.transaction(
        [&](sql_connection& connection) { request.data.pseudonyms().record_key(connection); }));
  }
  return coverage.other_keys;
}

/// Rejects a missing store and a wrong key.
json new_report(const privacy_request& request, const std::string& subject) {
  if (!request.is_in_node) require_tables(request, "--node for a node that has stored nothing");
  const std::vector<std::string> other_keys = check_key(request, subject);
  json report{{"format", 1},
              {"store", store_name(request)},
              {"store_is_new", !request.database.exists()},
              {"nodes", json::array()},
              {"problems", json::array()},
              {"other_keys", other_keys},
              {"not_reached", json::array()}};
  if (!other_keys.empty()) {
    add_unreached(report, "rows under other keys of pseudonyms",
                  concat({"their fingerprints are ", join(other_keys, ", ")}),
                  "run it once with each key that was in use");
  }
  for (const data_declaration* data : request.data.all()) {
    if (data->medium == data_medium::unreachable)
      add_unreached(report, data->name, data->holds, data->kept);
  }
  if (is_pseudonym(subject) && !request.data.pseudonyms().is_enabled()) {
    add_unreached(report, "rows with the real address", "those from before the key of pseudonyms",
                  "run it again with privacy.pseudonym_key_file");
  }
  if (request.data.matcher(subject).is_number()) {
    add_unreached(report, "texts, tenants of gates and memory",
                  "a name that is a number is searched only in columns of users",
                  "look for it there yourself");
  }
  return report;
}

void add_outcome(json& report, const order_outcome& outcome, const char* remedy_if_down) {
  std::set<std::string> strangers;
  report["nodes"] = json::array();
  for (const json& reply : outcome.replies) {
    const auto node = reply.at("node").get<std::string>();
    report["nodes"].push_back(node);
    strangers.merge(reply.at("members").get<std::set<std::string>>());
    for (const json& cache : reply.at("cleared")) add_once(report["caches"], cache);
    for (const json& problem : reply.at("problems"))
      add_once(report["problems"], concat({"node ", node, ": ", problem.get<std::string>()}));
    if (!reply.at("records").empty())
      report["memory"].push_back({{"node", node}, {"records", reply["records"]}});
  }
  for (const json& node : report["nodes"]) strangers.erase(node.get<std::string>());
  for (const std::string& node : outcome.unresponsive) {
    strangers.erase(node);
    add_once(report["problems"], concat({"node ", node, " has not replied within privacy.wait"}));
  }
  for (const std::string& node : outcome.down) {
    strangers.erase(node);
    add_unreached(report, concat({"node ", node}),
                  "it is down or cut off: its memory, caches and outbox", remedy_if_down);
  }
  for (const std::string& node : strangers) {
    add_unreached(report, concat({"node ", node}),
                  "it is a member of the cluster without the module privacy",
                  "restart it, and delete its cache files");
  }
}

void begin_step(const privacy_request& request, std::string_view text) {
  if (request.should_stop()) throw_if({errc::cancelled, "it was interrupted; run it again"});
  request.progress(text);
}

json export_subject(const privacy_request& request) {
  const std::string subject = value_of(canonical_subject(request.argument));
  json report = new_report(request, subject);
  report["subject"] = subject;
  report["memory"] = json::array();
  throw_if(request.database.transaction(
      [&](sql_connection& connection) { record_request(connection, request, "export"); }));
  begin_step(request, "Asking the nodes");
  add_outcome(report, ask_nodes(request, "export", subject, 0), "export again when it runs");
  for (const data_declaration* data : request.data.all()) {
    if (data->medium == data_medium::cache)
      add_unreached(report, data->name, data->holds, "an erasure empties it");
  }
  begin_step(request, "Searching the tables");
  throw_if(request.database.with_timeout(search_timeout).read([&](sql_connection& connection) {
    report["tables"] = export_rows(connection, request.data, subject);
  }));
  return report;
}

std::int64_t begin_erasure(const privacy_request& request, const std::string& subject) {
  std::int64_t number = 0;
  const address_pseudonyms& pseudonyms = request.data.pseudonyms();
  throw_if(request.database.transaction([&](sql_connection& connection) {
    for (const auto& hold :
         connection.execute("SELECT id, subject, pseudonym FROM privacy_holds ORDER BY id")) {
      if (!hold.at(1).empty() && hold.at(2) != subject &&
          pseudonyms.apply(hold[1]) != pseudonyms.apply(subject))
        continue;
      throw_if({errc::bad_input,
                fmt::format("the legal hold {0} covers the subject, so nothing was erased; "
                            "`privacy release {0}` ends it",
                            hold[0])});
    }
    privacy_request recorded = request;
    recorded.reason = request.data.matcher(subject).redact(request.reason);
    number = record_request(connection, recorded, "erase");
    leave_mark(connection, request.data, subject, number);
  }));
  return number;
}

std::string reason_to_remain(const data_declaration* table) {
  if (table == nullptr) return "no module of this program declares the table";
  if (table->holds.empty()) return "the table is declared to hold no personal data";
  if (table->columns.empty()) return concat({table->holds, "; kept ", table->kept});
  return "it is part of another name or of a column that is not personal, or it has arrived again";
}

// The report rests on what is there, not on what was declared.
json remaining_rows(sql_connection& connection, const catalog& data, const subject_matcher& subject,
                    selection held) {
  json remaining = json::array();
  for (const auto& [table, columns] : stored_tables(connection)) {
    std::size_t rows = 0;
    search_table(connection, table, subject, [&](const row_key&) { ++rows; });
    const std::size_t held_rows = held[table].size();
    if (held_rows > 0)
      remaining.push_back(
          {{"table", table}, {"rows", held_rows}, {"reason", "a legal hold covers them"}});
    if (rows > held_rows)
      remaining.push_back({{"table", table},
                           {"rows", rows - held_rows},
                           {"reason", reason_to_remain(data.find(table))}});
  }
  return remaining;
}

// Such a record ends by itself, but may leave a trace that the next erasure has to remove.
void add_unfinished_records(sql_connection& connection, const catalog& data,
                            const subject_matcher& subject, json& report) {
  for (const data_declaration* place : data.all()) {
    const std::size_t count =
        outlasts_erasure(*place) ? count_records_naming(connection, *place, subject) : 0;
    if (count == 0) continue;
    report["remaining"].push_back(
        {{"table", place->name}, {"rows", count}, {"reason", concat({"kept ", place->kept})}});
    add_once(report["problems"], concat({place->name, " still names the subject, and is kept ",
                                         place->kept, "; erase again then"}));
  }
}

void clear_own_caches(const catalog& data, json& report) {
  for (const data_declaration* cache : data.all()) {
    const result<bool> is_used = data.clear(*cache);
    if (!is_used) report["problems"].push_back(concat({cache->name, ": ", is_used.error().text}));
    if (is_used && *is_used) add_once(report["caches"], cache->name);
  }
}

// The next erasure of the subject removes the row, like any other that names it.
void record_blocked(const privacy_request& request, const std::string& subject, std::int64_t number,
                    json& report) {
  throw_if(request.database.transaction([&](sql_connection& connection) {
    connection.execute("INSERT INTO privacy_blocked VALUES ($1, $2)",
                       {number, request.data.pseudonyms().apply(subject)});
  }));
  report["remaining"].push_back({{"table", "privacy_blocked"},
                                 {"rows", 1},
                                 {"reason", "it records that this erasure is not finished"}});
  report["problems"].push_back(
      "a legal hold covers rows of the subject; `privacy list` shows the holds");
}

json erase_subject(const privacy_request& request) {
  const std::string subject = value_of(canonical_subject(request.argument));
  json report = new_report(request, subject);
  report["caches"] = json::array();
  const std::int64_t number = begin_erasure(request, subject);
  const subject_matcher matcher = request.data.matcher(subject, number);
  const durable_store patient = request.database.with_timeout(search_timeout);
  const auto erase_in_nodes = [&](std::string_view step) {
    begin_step(request, step);
    add_outcome(
        report, ask_nodes(request, "erase", subject, number),
        "it empties its memory and caches when it returns; erase again then for writes that it had "
        "queued");
  };
  throw_if(request.database.recover());
  erase_in_nodes("Erasing in the nodes");
  begin_step(request, "Erasing in the tables");
  const changed_rows changed = erase_rows(patient, request.data, *request.clock, matcher);
  for (const std::string& problem : changed.problems) report["problems"].push_back(problem);
  if (changed.held.empty() && changed.problems.empty()) {
    throw_if(request.database.transaction([&](sql_connection& connection) {
      connection.execute("UPDATE privacy_erasures SET is_complete = 1 WHERE erasure = $1",
                         {number});
    }));
  }
  erase_in_nodes("Dropping the nodes' copies of rows");
  clear_own_caches(request.data, report);
  begin_step(request, "Searching all tables for what is left");
  throw_if(patient.read([&](sql_connection& connection) {
    report["remaining"] = remaining_rows(connection, request.data, matcher, changed.held);
    add_unfinished_records(connection, request.data, matcher, report);
  }));
  if (!changed.held.empty()) record_blocked(request, subject, number, report);
  if (const error problem = scrub_files(patient, *request.clock))
    report["problems"].push_back(concat({"the files of the database: ", problem.text}));
  add_unreached(report, "audit records of earlier releases",
                "users and details; any that name the subject are counted under troupe_audit",
                "none, because a change would break the chain");
  add_unreached(report, "the mark of this erasure",
                "a salted hash by which a restore repeats it; it confirms a guess of the subject",
                "set privacy.retention_days.privacy_erasures to the age of your oldest backup");
  if (!request.data.settings().store.postgresql.empty()) {
    add_unreached(report, "files of PostgreSQL",
                  "old versions of rows, statistics, its write-ahead log and replicas",
                  "VACUUM FULL ANALYZE, and let the log expire");
  }
  report["erasure"] = number;
  report["tables"] = changed.counts;
  const char* extent = report["other_keys"].empty() ? "" : " for one key of pseudonyms";
  if (report["problems"].empty())
    throw_if(request.database.audit(
        {"", "privacy erased", fmt::format("erasure {} is finished{}", number, extent)}));
  return report;
}

json place_hold(const privacy_request& request) {
  constexpr std::int64_t max_holds = 100;
  const std::string subject =
      request.argument == "*" ? "" : value_of(canonical_subject(request.argument));
  json out{{"hold", 0}, {"other_keys", json::array()}};
  if (!subject.empty()) out["other_keys"] = check_key(request, subject);
  if (trimmed(request.reason).empty()) throw_if({errc::bad_input, "a legal hold needs a reason"});
  require_tables(request, "create it with `store migrate`");
  throw_if(request.database.transaction([&](sql_connection& connection) {
    if (number_in(connection.execute("SELECT count(*) FROM privacy_holds")) >= max_holds)
      throw_if(
          {errc::too_large, "there are 100 legal holds at most; release one, or hold everything"});
    const std::int64_t id = record_request(connection, request, "hold");
    connection.execute("INSERT INTO privacy_holds VALUES ($1, $2, $3, $4, troupe_now(), $5)",
                       {id, subject, clean_text(request.user), clean_text(request.reason),
                        request.data.pseudonyms().apply(subject)});
    out["hold"] = id;
  }));
  return out;
}

json release_hold(const privacy_request& request) {
  const std::int64_t id = parse_number<std::int64_t>(trimmed(request.argument)).value_or(0);
  const error unknown{errc::bad_input,
                      "there is no legal hold with this number; `privacy list` shows them"};
  if (!request.database.exists()) throw_if(unknown);
  throw_if(request.database.transaction([&](sql_connection& connection) {
    if (connection.execute("DELETE FROM privacy_holds WHERE id = $1 RETURNING 1", {id}).empty())
      throw_if(unknown);
    record_request(connection, request, fmt::format("release {}", id));
  }));
  return {{"released", id}};
}

json show_pseudonym(const privacy_request& request) {
  const std::string address = value_of(canonical_subject(request.argument));
  if (!request.data.pseudonyms().is_enabled())
    throw_if({errc::bad_input, "privacy.pseudonym_key_file is not set"});
  if (request.data.matcher(address).address_bytes().empty())
    throw_if({errc::bad_input, "only an IP address has a pseudonym"});
  return {{"pseudonym", request.data.pseudonyms().apply(address)},
          {"key_fingerprint", key_fingerprint(request.data.pseudonyms())}};
}

json list_data(const privacy_request& request) {
  constexpr std::array media{"table", "memory", "cache", "unreachable", "packed"};
  json out{
      {"data", json::array()}, {"undeclared", request.data.undeclared()}, {"holds", json::array()}};
  for (const data_declaration* data : request.data.all()) {
    out["data"].push_back({{"name", data->name},
                           {"medium", media.at(static_cast<std::size_t>(data->medium))},
                           {"holds", data->holds},
                           {"kept", request.data.kept_text(*data)}});
  }
  if (!request.database.exists()) return out;
  for (const auto& row : value_of(request.database.query(
           "SELECT id, subject, user_name, reason, time_ms FROM privacy_holds ORDER BY id"))) {
    out["holds"].push_back({{"id", std::stoll(row[0])},
                            {"subject", row[1].empty() ? "*" : row[1]},
                            {"user", row[2]},
                            {"reason", row[3]},
                            {"time_ms", std::stoll(row[4])}});
  }
  return out;
}

}  // namespace

result<json> privacy_operation::execute(const privacy_request& request) const try {
  if (request.reason.size() > 500) return error{errc::bad_input, "a reason has 500 bytes at most"};
  return function(request);
} catch (const store::sql_error& failure) {
  return error{failure.code, failure.what()};
}

std::span<const privacy_operation> privacy_operations() {
  constexpr const char* subject = "an IP address or the name of a user";
  static constexpr std::array<privacy_operation, 6> all{
      {{"list", "Show where personal data are kept and for how long, and the legal holds", nullptr,
        list_data},
       {"export", "Collect what the store and all nodes have about a subject", subject,
        export_subject},
       {"erase", "Erase a subject from the store, the caches and all nodes", subject,
        erase_subject},
       {"hold", "Keep stored data from retention and erasure", "a subject, or * for everything",
        place_hold},
       {"release", "End a legal hold", "the number of the hold", release_hold},
       {"pseudonym", "Show the pseudonym of an address", "an IP address", show_pseudonym}}};
  return all;
}

}  // namespace troupe::privacy
