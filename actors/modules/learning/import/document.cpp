#include "actors/modules/learning/import/document.hpp"

#include <fmt/core.h>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <set>

#include "actors/modules/learning/import/near_members.hpp"
#include "actors/modules/learning/import/sarif.hpp"

namespace troupe::learning {
namespace {

constexpr std::size_t max_unnamed_servers = 32;  // of one group, as in a node

// Anything but a whole number is the version of something else, such as a package.
void check_record_version(const json_record& record) {
  const json_record version = record["version"];
  if (version.is_integer() && version.text() != "1")
    version.reject("1; use a newer release, or put it in quotes if it is not that of the format");
}

std::string repeat_key_in(const json_record& value) {
  std::string key = value.text();
  if (value && (key.size() != repeat_key_digits ||
                key.find_first_not_of("0123456789abcdef") != std::string::npos))
    value.reject(R"(as `findings list` wrote it; a key of your own is a "fingerprint")");
  return key;
}

finding from_plain_record(const json_record& record) {
  check_record_version(record);
  const std::optional<double> grade = record["confidence"].graded_confidence();
  finding item{.origin = (record["origin"] | record["tool"]).text(),
               .rule = (record["rule"] | record["kind"]).text(),
               .category = (record["category"] | record["kind"]).text(),
               .level = (record["severity"] | record["level"]).level(),
               .confidence = grade ? grade : record["confidence"].number(0, 1),
               .summary = (record["summary"] | record["message"] | record["title"]).text(),
               .source = record["source"].address(),
               .target = record["target"].address(),
               .port = record["port"].port(),
               .location = (record["location"] | record["file"]).text(),
               .identity = record["fingerprint"].text(),
               .help = record["help"].text(),
               .first_seen = (record["first_seen"] | record["first_seen_ms"]).time(),
               .last_seen = (record["last_seen"] | record["last_seen_ms"] | record["time"] |
                             record["timestamp"])
                                .time(),
               .count = record["count"].count(),
               .repeat_key = repeat_key_in(record["repeat_key"])};
  if (record["line"]) item.location += concat({":", record["line"].text()});
  return item;
}

finding from_detection(const json_record& incident) {
  finding item = from_plain_record(incident);
  item.origin = "detection";
  item.rule = incident["evidence"].item(0)["detector"].text(item.rule);
  item.location.clear();  // The same incident in tomorrow's capture is a repeat.
  if (incident["more_sources"].text() == "true") item.source.clear();
  if (incident["more_targets"].text() == "true") item.target.clear();
  item.port = incident["examples"].item(0)["target_port"].port();
  for (const json_record& flow : incident["examples"].items())
    if (flow["target_port"].port() != item.port) item.port = 0;
  return item;
}

finding from_suricata(const json_record& event) {
  const json_record alert = event["alert"];
  if (!alert["signature_id"] && !alert["signature"])
    throw record_error("the alert has no \"signature_id\"; is it a whole event of Suricata?");
  const json_record metadata = alert["metadata"];
  // The priority 1 is the highest. Only the metadata of a signature can call it critical.
  const std::int64_t priority =
      equal_ignoring_case(metadata["signature_severity"].item(0).text(), "critical")
          ? 0
          : std::clamp<std::int64_t>(alert["severity"].integer(0, 255, 3), 1, 4);
  // The port of a client changes with each connection. Old releases do not state the direction.
  const std::uint16_t port = event["dest_port"].port();
  const bool is_to_client = event["direction"]
                                ? event["direction"].text() == "to_client"
                                : port >= 32'768 && event["src_port"].port() < 32'768;
  return {.origin = "suricata",
          .rule = alert["signature_id"]
                      ? concat({alert["gid"].text("1"), ":", alert["signature_id"].text()})
                      : alert["signature"].text(),
          .category = alert["category"].text(),
          .level = severities.at(static_cast<std::size_t>(4 - priority)),
          .confidence = metadata["confidence"].item(0).graded_confidence(),
          .summary = alert["signature"].text(),
          .source = event["src_ip"].address(),
          .target = event["dest_ip"].address(),
          .port = is_to_client ? std::uint16_t{0} : port,
          .help = alert["references"].item(0).text(),
          .last_seen = (event["timestamp"] | event["ts"]).time()};
}

// Zeek grades no notice. Its shippers write id_orig_h for id.orig_h.
finding from_zeek_notice(const json_record& notice) {
  const std::string type = notice["note"].text();
  return {.origin = "zeek",
          .rule = type,
          .category = type.substr(0, type.find("::")),
          .level = severity::medium,
          .summary = notice["msg"].text(type),
          .source = (notice["src"] | notice["id.orig_h"] | notice["id_orig_h"]).address(),
          .target = (notice["dst"] | notice["id.resp_h"] | notice["id_resp_h"]).address(),
          .port = (notice["p"] | notice["id.resp_p"] | notice["id_resp_p"]).port(),
          .last_seen = notice["ts"].time()};
}

std::optional<finding> from_single_record(const json_record& record, const member_visitor& note) {
  if (record["troupe"]["kind"]) return from_detection(record["troupe"]);
  if (equal_ignoring_case(trimmed(record["event_type"].text()), "alert"))
    return from_suricata(record);
  if (!record["rule"] && record["note"] && record["ts"]) return from_zeek_notice(record);
  if (!record["rule"] && record["event_type"]) return std::nullopt;
  if (!record["rule"] && record["evidence"].is_array()) return from_detection(record);
  for (const std::string_view name : record.names()) {
    const std::optional<std::string_view> known = near_member_of(name);
    if (known && !record[std::string(*known)]) note(name, *known);
  }
  return from_plain_record(record);
}

// From here on, the names are those that a node gives the same findings, so that they share feedback.

finding from_anomalies(const json_record& incident) {
  const std::string summary = incident["summary"].text();
  std::string series = incident["anomalies"].item(0)["series"].text();
  for (const json_record& each : incident["anomalies"].items())
    if (summary.starts_with(each["summary"].text())) series = each["series"].text();
  return {.origin = "anomalies",
          .rule = concat({"unusual_", series.substr(0, series.find('{'))}),
          .category = "anomaly",
          .level = incident["severity"].level(),
          .confidence = incident["confidence"].number(0, 1),
          .summary = summary,
          .location = series,
          .identity = series,
          .first_seen = incident["since"].time(),
          .last_seen = incident["until"].time()};
}

std::string server_of_flow(const json_record& flow, const json_record& group) {
  const std::string endpoint = flow["server"].text();
  if (endpoint.starts_with('[')) return endpoint.substr(1, endpoint.find(']') - 1);
  const bool has_port = tables::is_among(group["transport"].text("none"), "TCP UDP SCTP");
  return endpoint.substr(0, has_port ? endpoint.rfind(':') : endpoint.size());
}

std::string only_server_of(const json_record& group) {
  std::set<std::string> servers;
  for (const json_record& flow : group["flows"].items())
    servers.insert(server_of_flow(flow, group));
  return servers.size() == 1 ? *servers.begin() : group["server"].text();
}

std::set<std::string> unnamed_servers_of(const json_record& group, const json_record& names) {
  std::set<std::string> servers;
  if (!names || names["cut_short"].text() == "true") return servers;
  if (!group["flows"] && !names["overall"]["label"]) servers.emplace();
  for (const json_record& flow : group["flows"].items())
    if (flow["verdict"]["segments_used"].text("0") != "0")
      servers.insert(server_of_flow(flow, group));
  for (const json_record& flow : group["flows"].items())
    if (flow["verdict"]["label"]) servers.erase(server_of_flow(flow, group));
  while (servers.size() > max_unnamed_servers) servers.erase(std::prev(servers.end()));
  return servers;
}

// An entry in a report of `troupe assess` or `troupe discover`.
void read_traffic_group(const json_record& entry, const record_visitor& visit) {
  const json_record group = entry["group"] | entry;
  const std::string server = only_server_of(group);
  const auto keep = [&](finding item) {
    item.port = group["server_port"].port();
    item.location = group["name"].text();
    item.is_of_undated_scan = true;
    visit("", [&] { return item; });
  };
  for (const json_record& point : entry["assessment"]["points"].items())
    keep({.origin = "assessment",
          .rule = point["check"].text(),
          .category = concat({"CWE-", point["cwe"].text()}),
          .level = point["severity"].level(),
          .summary = concat({point["title"].text(), " (", point["field"].text(), ")"}),
          .target = server,
          .identity = point["field"].text(),
          .help = point["remedy"].text()});
  constexpr std::array<std::array<const char*, 2>, 4> violations{
      {{"format_length", "do not have the length that their format requires"},
       {"format_value", "have an unknown type or value"},
       {"format_relation", "have a wrong shape, count or checksum"},
       {"format_order", "come out of order or break a rule"}}};
  std::int64_t level = 0;
  for (const auto& [rule, fault] : violations) {
    if (entry["result"]["validation"]["violations_by_level"].item(level++).text("0") == "0")
      continue;
    keep({.origin = "discovery",
          .rule = rule,
          .category = "format",
          .level = severity::low,
          .summary = concat({"messages ", fault}),
          .target = server,
          .help = "troupe help formats"});
  }
  // The classifier names connections, so a group within another has no such finding.
  if (group["path"].item(0)) return;
  for (const std::string& unnamed : unnamed_servers_of(group, entry["result"]["classification"]))
    keep({.origin = "discovery",
          .rule = "unknown_protocol",
          .category = "protocol",
          .level = severity::low,
          .summary = "the classifier has no name for this traffic",
          .target = unnamed,
          .help = "troupe help retraining"});
}

void read_json_object(const json_record& object, std::string_view position,
                      const record_visitor& visit, const member_visitor& note) {
  const bool is_assessment = object["groups"] && object["controls"];
  if (is_assessment) check_record_version(object);
  if (object["runs"].is_array() && !object["rule"]) {
    read_sarif(object, visit);
  } else if (object["incidents"] && object["series"]) {
    for (const json_record& each : object["incidents"].items())
      visit(position, [&] { return from_anomalies(each); });
  } else if (is_assessment || (object["producer"] && object["read_as"])) {
    for (const json_record& group : (object["groups"] | object["results"]).items())
      read_traffic_group(group, visit);
  } else {
    visit(position, [&] { return from_single_record(object, note); });
  }
}

}  // namespace

void read_array_item(const json_record& item, std::uint64_t number, const record_visitor& visit,
                     const member_visitor& note) {
  read_json_object(item, fmt::format(", item {}", number), visit, note);
}

void read_document(const json_record& document, const record_visitor& visit,
                   const member_visitor& note) {
  const json_record list = document["rule"] ? document : document["findings"] | document;
  if (!list.is_array()) return read_json_object(document, "", visit, note);
  std::uint64_t number = 0;
  for (const json_record& each : list.items()) read_array_item(each, ++number, visit, note);
}

}  // namespace troupe::learning
