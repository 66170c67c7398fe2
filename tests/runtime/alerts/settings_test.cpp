#include <troupe/support/text.hpp>

#include <gtest/gtest.h>

#include "runtime/config/reader.hpp"
#include "runtime/modules/alerts/event_table.hpp"
#include "runtime/modules/alerts/payloads.hpp"
#include "runtime/modules/alerts/rule_settings.hpp"
#include "tests/support/contains.hpp"

namespace troupe::alerts {
namespace {

using namespace std::chrono_literals;

label_map entries_of(std::string_view fields) {
  const auto written = read_collection(concat({"{a: {", fields, "}}"}));
  return {written->values.begin(), written->values.end()};
}

TEST(alert_settings, a_wrong_rule_is_rejected_with_its_field) {
  for (const auto& [fields, reason] :
       label_map{{"metric: m", "a.threshold: it is missing"},
                 {"metric: m, threshold: nan", "a.threshold: expected a number"},
                 {"metric: m, threshold: '0,5'", "a.threshold: expected a number"},
                 {"metric: m, threshold: 1, window: 5m", "a.window: the present value has none"},
                 {"metric: m, threshold: 1, by: [zone, severity]", "a.by: expected"},
                 {"metric: 'rate(m[5m])', threshold: 1", "a.metric: expected a metric"},
                 {"health: x, for: 5", "a.for: expected a duration"},
                 {"health: x, sevrity: error", "is no field here"},
                 {"health: [x, y]", "not by a list"},
                 {"health: x, event: y", "give one of"},
                 {"health: x, inhibited_by: b", "there is no rule"},
                 {"health: x, inhibited_by: a", "circle"}}) {
    const auto read = rules_in({.rules = entries_of(fields)}, {});
    EXPECT_PRED2(contains, read ? "accepted" : read.error().text, reason);
  }
}

// Reading the settings contacts nobody.
TEST(alert_settings, a_wrong_channel_is_rejected_without_its_values) {
  for (const auto& [fields, reason] : label_map{
           {"type: slack, url: 'https://chat.invalid/sesame'", "a.url_file: it is missing"},
           {"type: alertmanager, url: 'https://u:sesame@am.invalid'", "use secret_file and user"},
           {"type: alertmanager, url: 'https://am.invalid', user: u", "needs secret_file"},
           {"type: alertmanager, url: 'https://am.invalid', user: 'u:sesame'", "no colon"},
           {"type: alertmanager, url: 'file:///sesame'", "begins with https://"},
           {"type: pagerduty, url: 'http://pd.invalid', secret_file: sesame", "only by https"},
           {"type: webhook, url: 'https://hook.invalid', secret_file: sesame", "names no file"},
           {"type: mail, url: 'smtp://mx.invalid', from: a@b, to: c@d, tls: false", "loopback"},
           {R"(type: mail, url: 'smtp://mx.invalid', from: a@b, to: "c@d\nBcc")", "a.to: expected"},
           {"type: log, severities: []", "it is empty"}}) {
    const auto read = channels_in({.channels = entries_of(fields)});
    const std::string text = read ? "accepted" : read.error().text;
    EXPECT_TRUE(contains(text, reason) && !contains(text, "sesame")) << fields << ": " << text;
  }
}

TEST(alert_payloads, the_largest_group_stays_within_the_limits_of_the_receivers) {
  const std::string text = bounded_text(std::string(9999, '"'));
  const std::string label = bounded_label(text);
  const alert largest{.labels = {{"a", label}, {"b", label}, {"c", label}, {"d", label}},
                      .summary = text,
                      .detail = text,
                      .nodes = std::vector(10, label)};
  const notification message{.group = label, .alerts = std::vector(ledger::max_alerts, largest)};
  EXPECT_LT(payload_of({channel_kind::pagerduty}, {}, message, label, {}).body.size(), 512'000U);
  std::string chat = payload_of({channel_kind::slack}, {}, message, label, {}).body;
  std::erase(chat, '\\');
  EXPECT_LT(chat.size(), 4000U);
  EXPECT_PRED2(contains, chat, " more; see");
}

TEST(alert_payloads, line_ends_and_mentions_in_names_and_labels_stay_text) {
  const std::string hostile = "<!channel>\r\nBcc: a@b";
  event_table events;
  ASSERT_FALSE(events.raise({.name = "scan", .labels = {{"host", hostile}}, .detail = hostile}));
  events.advance({});
  const rule any{.pattern = "*"};
  rule_state state;
  state.update(any, {}, events.findings(any));
  const notification message{.group = hostile, .alerts = state.alerts(any)};
  const std::string mail =
      payload_of({.kind = channel_kind::mail, .from = "a@b"}, {}, message, hostile, {}).body;
  EXPECT_FALSE(contains(mail, "\nBcc")) << mail;
  const std::string chat = payload_of({channel_kind::slack}, {}, message, hostile, {}).body;
  EXPECT_PRED2(contains, chat, "host=&lt;!channel&gt;");
  EXPECT_FALSE(contains(chat, "<") || contains(chat, "\\nBcc")) << chat;
}

TEST(alert_events, last_from_their_first_evaluation_and_a_flood_keeps_no_graver_one_out) {
  event_table events;
  int accepted = 0;
  for (int i = 0; i < 1001; ++i)
    accepted += events.raise({"scan", event_level::low, {{"host", std::to_string(i)}}}) ? 0 : 1;
  EXPECT_EQ(accepted, 1000);
  EXPECT_EQ(events.raise({"scan", event_level::high, {{"a b", "c"}}}).code, errc::bad_input);
  EXPECT_FALSE(events.raise({"scan", event_level::high}));
  const auto count_after = [&](duration time) {
    events.advance(time_point(time));
    return events.findings({.pattern = "scan", .threshold = 2}).size();
  };
  EXPECT_EQ(count_after(1h), 1U);
  EXPECT_EQ(count_after(1h + 5min - 1ms), 1U);
  EXPECT_EQ(count_after(1h + 5min), 0U);
}

}  // namespace
}  // namespace troupe::alerts
