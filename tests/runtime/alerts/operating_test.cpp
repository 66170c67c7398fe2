// What operators and receivers get from alerts: the routes, the payloads, and the limits of the settings.

#include <troupe/simulation.hpp>

#include <nlohmann/json.hpp>

#include "runtime/config/reader.hpp"
#include "runtime/modules/alerts/alerts_module.hpp"
#include "runtime/modules/alerts/payloads.hpp"
#include "runtime/modules/alerts/rule_settings.hpp"
#include "runtime/telemetry/metrics.hpp"
#include "tests/runtime/store/store_fixture.hpp"

namespace troupe::alerts {
namespace {

using namespace std::chrono_literals;
using nlohmann::json;

std::string column_of(const json& rows, const char* name) {
  return join(rows, " ", [&](const json& row) {
    return row.at(name).is_string() ? row.at(name).get<std::string>() : row.at(name).dump();
  });
}

class alert_routes_of_a_node : public testing::Test {
 protected:
  alert_routes_of_a_node() {
    world_.node("shop", {troupe::alerts_module(), store_module()});
    for (const char* name : {"fraud", "scan", "slow"})
      EXPECT_FALSE(module().raise({.name = name, .labels = {{"host", "a"}}, .detail = "seen"}));
  }
  static simulation_options settings() {
    simulation_options options;
    options.settings.of<alerts_settings>() = {
        .interval = 1s,
        .group_wait = 0s,
        .rules = {{"fraud.event", "fraud"},
                  {"scan.event", "scan"},
                  {"scan.severity", "error"},
                  {"slow.event", "slow"},
                  {"slow.for", "1h"}},
        .channels = {{"journal.type", "log"}, {"journal.severities", "error"}}};
    return options;
  }
  alerts_module& module() { return world_.find_module<alerts_module>("shop"); }
  void pass(duration time) { ASSERT_TRUE(clock_.call(time.count(), time + 1s)); }
  json get(const std::string& path, const http_fields& parameters = {}) {
    return json::parse(
        world_.request("shop", {.path = "/v1/alerts" + path, .parameters = parameters})->body);
  }
  http_response post(const std::string& order, const http_fields& parameters) {
    return *world_.request(
        "shop", {.method = "POST", .path = "/v1/alerts/" + order, .parameters = parameters});
  }

  simulation world_{settings()};
  service<std::int64_t, success> clock_ =
      world_.node("clock").add_function("clock",
                                        [](const std::int64_t& time, call_context& context) {
                                          context.simulated_cost(duration(time));
                                        },
                                        {.blocking = true});
};

TEST_F(alert_routes_of_a_node, list_the_gravest_first_with_channels_rules_and_history) {
  pass(3s);
  const json page = get("");
  EXPECT_EQ(column_of(page["alerts"], "rule"), "scan fraud slow");
  EXPECT_EQ(column_of(page["alerts"], "state"), "firing firing pending");
  EXPECT_EQ(column_of(page["alerts"], "nodes"), R"(["troupe"] ["troupe"] ["troupe"])");
  EXPECT_EQ(page["channels"], json::parse(R"([{"name": "journal", "type": "log",
      "severities": ["error"], "waiting": 0, "problem": ""}])"));
  EXPECT_PRED2(contains, page["rules"].dump(),
               R"("condition":"event scan >= low","default":false,"name":"scan")");
  EXPECT_PRED2(contains, page["rules"].dump(), R"("default":true,"name":"memory_high")");
  EXPECT_EQ(column_of(get("/history", {{"rule", "scan"}})["events"], "event"), "firing sent");
  EXPECT_EQ(column_of(get("/history", {{"limit", "1"}})["events"], "event"), "sent");
  for (const auto& [limit, is_valid] : {std::pair("0", false), {"10000", true}, {"10001", false}})
    EXPECT_EQ(get("/history", {{"limit", limit}}).contains("events"), is_valid) << limit;
  EXPECT_TRUE(*module().is_firing("scan"));
  EXPECT_FALSE(*module().is_firing("slow"));
  const std::string metrics = world_.request("shop", {.path = "/metrics"})->body;
  for (const char* line :
       {R"(_total{channel="journal",outcome="sent"} 1)",
        R"(_total{channel="journal",outcome="failed"} 0)", R"(_waiting{channel="journal"} 0)"})
    EXPECT_PRED2(contains, metrics, concat({"troupe_alert_notifications", line}));
}

TEST_F(alert_routes_of_a_node, a_silence_mutes_until_it_ends_or_is_ended) {
  pass(2s);
  const http_response added =
      post("silence", {{"rule", "sc*"}, {"label", "host=a"}, {"reason", "a drill"}});
  const json entry = json::parse(added.body).at("silences").at(0);
  const std::string id = entry.at("id");
  EXPECT_EQ(id.size(), 12U);
  EXPECT_EQ(entry["labels"].dump(), R"({"host":"a"})");
  EXPECT_EQ(post("silence", {{"rule", "fraud"}, {"for", "1s"}}).status, 200);
  EXPECT_EQ(column_of(get("")["silences"], "rule"), "sc* fraud");
  pass(1s);
  EXPECT_EQ(column_of(get("")["silences"], "rule"), "sc*");
  EXPECT_EQ(get("")["alerts"][0]["muted_by"], "silence " + id);
  EXPECT_EQ(post("unsilence", {{"id", id}}).status, 200);
  EXPECT_EQ(post("unsilence", {{"id", id}}).status, 400);
  EXPECT_EQ(get("")["alerts"][0]["muted_by"], "");
  const json events = get("/history", {{"rule", "sc*"}})["events"];
  EXPECT_EQ(column_of(events, "event"), "silenced unsilenced");
  EXPECT_PRED2(contains, column_of(events, "detail"), ": a drill " + id + " by ");
}

TEST_F(alert_routes_of_a_node, reject_a_mistyped_silence_or_channel) {
  for (const http_fields& wrong : std::vector<http_fields>{{{"rule", "scam"}},
                                                           {{"rule", "*"}, {"label", "=a"}},
                                                           {{"rule", "*"}, {"label", "a"}},
                                                           {{"rule", "*"}, {"for", "999ms"}},
                                                           {{"rule", "*"}, {"for", "2161h"}}})
    EXPECT_EQ(post("silence", wrong).status, 400) << testing::PrintToString(wrong);
  EXPECT_EQ(get("/history")["events"].dump().find("silenced"), std::string::npos);
  http_fields largest{{"rule", "*"}, {"for", "2160h"}};
  for (const char* label : {"a=", "b=", "c=", "d=", "e=", "f=", "g=", "h=", "i="}) {
    largest.emplace_back("label", label);
    EXPECT_EQ(post("silence", largest).status, *label == 'i' ? 400 : 200) << label;
  }
  EXPECT_EQ(post("test", {{"channel", "journal"}}).body, "{\"accepted\":true,\"problem\":\"\"}\n");
  EXPECT_PRED2(contains, post("test", {{"channel", "x"}}).body, "there are: journal");
}

class payloads : public testing::Test {
 protected:
  [[nodiscard]] payload sent_to(const channel& target) const {
    return payload_of(target, {.secret = "sesame"}, message, "shop", 60s);
  }

  alert firing{.rule = "disk",
               .severity = alert_severity::error,
               .labels = {{"host", "a"}},
               .summary = "Full",
               .detail = "99 %",
               .is_firing = true,
               .nodes = {"n1", "n2"},
               .since = 1005ms};
  alert ended{.rule = "fan", .since = 1s, .ended = 2s};
  notification message{.id = "i-2",
                       .incident = "i",
                       .group = "g",
                       .time = std::chrono::days(31),
                       .alerts = {firing, ended}};
  const std::string title = "[FIRING:1] error: g (shop)";
  const std::string first =
      "firing: disk (host=a): Full; 99 %; since 1970-01-01T00:00:01.005Z on n1, n2";
  const std::string second = "resolved: fan at 1970-01-01T00:00:02.000Z";
};

TEST_F(payloads, for_alertmanager_end_by_themselves_and_carry_a_token_or_a_password) {
  const payload sent = sent_to({channel_kind::alertmanager});
  EXPECT_EQ(json::parse(sent.body).at(0), json::parse(R"({
      "labels": {"alertname": "disk", "severity": "error", "cluster": "shop", "host": "a"},
      "annotations": {"summary": "Full", "description": "99 %", "nodes": "n1, n2"},
      "startsAt": "1970-01-01T00:00:01.005Z", "endsAt": "1970-01-01T00:07:00.000Z"})"));
  EXPECT_EQ(json::parse(sent.body).at(1).at("endsAt"), "1970-01-01T00:00:02.000Z");
  EXPECT_EQ(sent.headers, (http_fields{{"Authorization", "Bearer sesame"}}));
  EXPECT_EQ(sent_to({.kind = channel_kind::alertmanager, .user = "u"}).headers.at(0).second,
            "Basic dTpzZXNhbWU=");
}

TEST_F(payloads, for_pagerduty_slack_and_the_log_have_a_line_for_each_alert) {
  EXPECT_EQ(sent_to({channel_kind::log}).body, first + " | " + second);
  EXPECT_EQ(json::parse(sent_to({channel_kind::slack}).body)["text"],
            title + "\n" + first + "\n" + second);
  const json event = json::parse(sent_to({channel_kind::pagerduty}).body);
  EXPECT_EQ(event["event_action"], "trigger");
  EXPECT_EQ(event["payload"]["summary"], title + " " + first);
  EXPECT_EQ(event["payload"]["custom_details"]["alerts"], json::array({first, second}));
  message.alerts.assign(102, ended);
  EXPECT_EQ(sent_to({channel_kind::pagerduty}).body,
            R"({"dedup_key":"i","event_action":"resolve","routing_key":"sesame"})");
  EXPECT_TRUE(sent_to({channel_kind::log}).body.ends_with("Z | and 2 more; see `alerts list`"));
  EXPECT_EQ(title_of(message, "shop"), "[RESOLVED] warning: g (shop)");
}

TEST_F(payloads, a_mail_is_a_reply_to_the_first_and_splits_no_character_of_its_subject) {
  const channel mail{.kind = channel_kind::mail, .from = "a@b", .to = {"c@d", "e@f"}};
  message.alerts = {ended, ended};
  EXPECT_EQ(sent_to(mail).body,
            "Date: 01 Feb 1970 00:00:00 +0000\r\nFrom: a@b\r\nTo: c@d,\r\n e@f\r\n"
            "Subject: [RESOLVED] warning: g (shop)\r\nMessage-ID: <i-2@b>\r\n"
            "In-Reply-To: <i-1@b>\r\nReferences: <i-1@b>\r\nAuto-Submitted: auto-generated\r\n"
            "MIME-Version: 1.0\r\nContent-Type: text/plain; charset=utf-8\r\n"
            "Content-Transfer-Encoding: base64\r\n\r\n"
            "cmVzb2x2ZWQ6IGZhbiBhdCAxOTcwLTAxLTAxVDAwOjAwOjAyLjAwMFoNCnJlc29sdmVkOiBmYW4g\r\n"
            "YXQgMTk3MC0wMS0wMVQwMDowMDowMi4wMDBaDQo=\r\n");
  message.group = "123456789012345678é";
  EXPECT_PRED2(contains, sent_to(mail).body,
               "Subject: =?UTF-8?B?W1JFU09MVkVEXSB3YXJuaW5nOiAxMjM0NTY3ODkwMTIzNDU2Nzg=?=\r\n"
               " =?UTF-8?B?w6kgKHNob3Ap?=\r\n");
}

TEST_F(payloads, a_webhook_has_a_signature_of_its_id_its_time_and_its_body) {
  message.alerts.clear();
  const payload sent = sent_to({channel_kind::webhook});
  EXPECT_EQ(sent.body, R"({"data":{"alerts":[],"cluster":"shop","group":"g","incident":"i",)"
                       R"("severity":"info","version":1},"timestamp":"1970-02-01T00:00:00.000Z",)"
                       R"("type":"alerts.resolved"})");
  EXPECT_EQ(
      sent.headers,
      (http_fields{{"webhook-id", "i-2"},
                   {"webhook-timestamp", "60"},
                   {"webhook-signature", "v1,XRWniRig6uCmG7iHxgC5I7za5hxLtjs+hW+jeQYhdUk="}}));
  message.alerts = {firing, ended};
  const json listed = json::parse(sent_to({channel_kind::webhook}).body)["data"]["alerts"];
  EXPECT_EQ(column_of(listed, "status"), "firing resolved");
  EXPECT_EQ(column_of(listed, "ended"), "null 1970-01-01T00:00:02.000Z");
}

label_map fields_of(std::string_view fields) {
  const auto written = read_collection(concat({"{a: {", fields, "}}"}));
  return {written->values.begin(), written->values.end()};
}

TEST(alert_limits, each_field_of_a_rule_takes_its_last_value_and_not_the_next) {
  const std::string mean = "metric: m, threshold: 1, aggregation: mean, ";
  for (const auto& [start, last, next] : std::vector<std::array<std::string, 3>>{
           {"health: x, for: ", "24h", "86401s"},
           {"health: x, keep_firing: ", "24h", "86401s"},
           {"health: x, group: ", "g", "''"},
           {"anomaly: x, min_confidence: ", "1", "1.01"},
           {"anomaly: x, min_confidence: ", "0", "-0.01"},
           {mean + "window: ", "1s", "999ms"},
           {mean + "window: ", "24h", "86401s"},
           {mean + "min_events: ", "1", "0.9"},
           {mean + "by: ", "[a, b, c, d]", "[a, b, c, d, e]"},
           {mean, "for: 0s", "of: n"},
           {mean, "for: 0s", "quantile: 0.5"},
           {"metric: m, threshold: 1, min_events: 2, ", "of: n", "aggregation: increase"},
           {"metric: m, threshold: 1, quantile: ", "0.001", "0.0009"}}) {
    EXPECT_TRUE(rules_in({.rules = fields_of(start + last)}, {})) << start << last;
    EXPECT_FALSE(rules_in({.rules = fields_of(start + next)}, {})) << start << next;
  }
  const auto rules = rules_in({.rules = fields_of("metric: m, threshold: 2, quantile: 0.5")}, {});
  EXPECT_EQ(condition_text(rules->at(0)), "quantile 0.5 of m over 5m > 2");
}

// Reading the settings contacts nobody.
TEST(alert_limits, each_field_of_a_channel_takes_its_last_value_and_not_the_next) {
  const test::temporary_folder folder;
  auto file_with = [&, count = 0](const std::string& content) mutable {
    std::string name = folder / std::to_string(++count);
    std::ofstream(name) << content;
    return name;
  };
  const std::string hook = "type: webhook, url: 'http://hook.invalid', secret_file: ";
  const std::string manager = "type: alertmanager, url: 'https://am.invalid', ";
  const std::string mail = "type: mail, url: 'smtps://mx.invalid', to: c@d, from: ";
  for (const auto& [start, last, next] : std::vector<std::array<std::string, 3>>{
           {hook, file_with(std::string(24, 'k')),
            file_with("\xEF\xBB\xBF" + std::string(23, 'k'))},
           {hook, file_with(std::string(2048, 'k')), file_with(std::string(2049, 'k'))},
           {hook, file_with("whsec_" + std::string(32, 'A')),
            file_with("whsec_" + std::string(31, 'A') + "=")},
           {manager + "secret_file: ", file_with("k\n"), file_with("k\nk")},
           {manager + "secret_file: ", file_with("\xEF\xBB\xBFk"), file_with("\n")},
           {manager + "ca_file: ", file_with(""), folder / "none"},
           {manager + "timeout: ", "25s", "25001ms"},
           {manager + "timeout: ", "100ms", "99ms"},
           {manager, "enabled: true", "url_file: " + file_with("https://am.invalid")},
           {"type: slack, url_file: ", file_with("http://localhost/a"),
            file_with("http://chat.invalid/a")},
           {"type: log, repeat: ", "168h", "10081m"},
           {"type: log, severities: ", "info", "grave"},
           {mail, std::string(252, 'a') + "@b", std::string(253, 'a') + "@b"},
           {mail, "'!@~'", "'a b@c'"},
           {mail, "a@b", "a@b@c"},
           {mail, "a@b", "'@b'"},
           {mail, "a@b", "a@"},
           {mail + "a@b, user: u, ", "secret_file: " + file_with("k"), "tls: true"}}) {
    EXPECT_TRUE(channels_in({.channels = fields_of(start + last)})) << start << last;
    EXPECT_FALSE(channels_in({.channels = fields_of(start + next)})) << start << next;
  }
  const channel_route journal = channels_in({.channels = fields_of("type: log")})->at(0).route;
  EXPECT_TRUE(journal.repeat == 4h && journal.severities.size() == 3 && !journal.has_incidents);
  const channel_route refreshed =
      channels_in({.channels = fields_of(manager + "rules: x")})->at(0).route;
  EXPECT_TRUE(refreshed.repeat == 1min && refreshed.needs_refresh && refreshed.rules.at(0) == "x");
  EXPECT_TRUE(channels_in({.channels = fields_of("type: log, enabled: false")})->empty());
}

TEST(alert_measures, follow_the_series_that_a_rule_selects) {
  const auto metrics = std::make_shared<telemetry::metrics>();
  const auto read = [&](const std::string& fields) {
    event_table events;
    evaluator rules({metrics, {}, {}}, events);
    rules.set_rules(*rules_in({.rules = fields_of("threshold: 0, metric: " + fields)}, {}),
                    time_point());
    const evaluation latest = rules.evaluate(time_point(2s));
    return latest.rules.at(0).problem + join(latest.alerts, "; ", &alert::detail);
  };
  metrics->counter("sent_bytes_total", "", {{"zone", "a"}}).Increment(2048);
  metrics->counter("sent_bytes_total", "", {{"zone", "b"}}).Increment(1024);
  for (const char* zone : {"a", "b"})
    metrics->latency("wait_seconds", "", {{"zone", zone}}).Observe(*zone == 'a' ? 0.5 : 1.5);
  for (const auto& [fields, text] :
       label_map{{"sent_bytes_total, aggregation: rate", "is 1.5 KiB/s > 0 B/s"},
                 {"sent_bytes_total, by: zone", "is 1 KiB > 0 B"},
                 {R"('sent_bytes_total{zone="a"}')", "is 2 KiB > 0 B"},
                 {R"('sent_bytes_total{zone="c"}')", "no series of the metric has these labels"},
                 {"sent_bytes_total, by: rack", "no series of the metric has the label rack"},
                 {"sent_bytes_total, of: none", "there is no metric none"},
                 {"sent_bytes_total, of: wait_seconds", "is 1536 > 0"},
                 {"sent_bytes_total, aggregation: mean", "is no histogram and no summary"},
                 {"wait_seconds, aggregation: mean, min_events: 2", "is 1 s > 0 s"},
                 {"wait_seconds, quantile: 0.5", "is 0.5"}})
    EXPECT_PRED2(contains, read(fields), text);
}

}  // namespace
}  // namespace troupe::alerts
