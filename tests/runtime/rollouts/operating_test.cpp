// What operators give to rollouts and gates, and what they see: parameters, records, pages and metrics.

#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include "runtime/modules/rollouts/order_parameters.hpp"
#include "runtime/modules/rollouts/records.hpp"
#include "tests/runtime/rollouts/simulated_shop.hpp"

namespace troupe::test {
namespace {

using nlohmann::json;

result<rollout_options> options_of(const http_fields& parameters) {
  return rollouts::options_in({.parameters = parameters});
}

TEST(the_parameters_of_a_rollout, each_give_their_option) {
  const rollout_criteria own{.errors = {0.01}, .latency = {0.025, true}};
  const rollout_criteria of_step{own.errors, own.latency, {0.5}};
  for (const auto& [parameters, expected] : std::vector<std::pair<http_fields, rollout_options>>{
           {{{"criteria", "errors=1%, latency=report"},
             {"step_time", "2s"},
             {"steps", "10%,25:5m:reward=50%"}},
            {.steps = {{10, 2s}, {25, 5min, of_step}}, .criteria = own}},
           {{{"step_time", "0s"}}, {.steps = {{10, 0s}, {25, 0s}, {50, 0s}, {100, 0s}}}},
           {{{"skip_analysis", "true"}, {"hold", "false"}}, {.steps = {{100}}}},
           {{{"share", "5"}, {"slow", "3s"}}, {.steps = {{5}}, .slow = 3s}},
           {{{"shadow", "true"}, {"share", "5"}}, {.kind = rollout_kind::shadow, .percents = {5}}},
           {{{"ab", "20,30"}, {"for", "1h"}},
            {.kind = rollout_kind::experiment, .percents = {20, 30}, .lasts = 1h}},
           {{{"rewards", "2,3"}, {"reward_wait", "1s"}}, {.rewards = rollout_rewards{2, 3, 1s}}},
           {{{"approve", "true"}, {"hold", "true"}, {"objectives", "a,b"}, {"alerts", "c"}},
            {.needs_approval = true, .holds = true, .objectives = {"a", "b"}, .alerts = {"c"}}}})
    EXPECT_EQ(*options_of(parameters), expected) << testing::PrintToString(parameters);
}

TEST(the_parameters_of_a_rollout, are_named_when_they_are_wrong) {
  for (const auto& [name, value] : http_fields{{"criteria", "errors=0.5"},
                                               {"criteria", "speed=1%"},
                                               {"criteria", "errors=1%=2%"},
                                               {"step_time", "5"},
                                               {"steps", "10,"},
                                               {"steps", "10:soon"},
                                               {"share", "5,10"},
                                               {"ab", "half"},
                                               {"for", ""},
                                               {"slow", "1"},
                                               {"rewards", "0,1,2"},
                                               {"rewards", "a,1"},
                                               {"rewards", "0,b"},
                                               {"objectives", ""},
                                               {"alerts", ""}}) {
    const result<rollout_options> read = options_of({{name, value}});
    EXPECT_PRED2(contains, read ? "" : read.error().text, concat({name, ": '", value, "' is not"}));
  }
  EXPECT_FALSE(options_of({{"shadow", "true"}, {"ab", "50"}}));
}

template <class Record>
void expect_to_survive(const Record& record) {
  EXPECT_EQ(rollouts::decode<Record>(rollouts::encode(record)), record) << rollouts::encode(record);
}

TEST(the_records_of_rollouts, say_what_a_node_of_0_7_0_requires_of_the_others) {
  const json row = json::parse(rollouts::encode(rollouts::node_report{
      .name = "n", .services = {{"s", {.first_version = "1.0", .compares_answers = true}}}}));
  EXPECT_EQ(row.at("can_object"), true);
  EXPECT_EQ(row.at("reports_survival"), true);
  EXPECT_EQ(row.at("services").at("s").at("compares_answers"), true);
}

TEST(the_records_of_rollouts, keep_each_member_and_reject_what_contradicts_itself) {
  const rollout_criteria criteria{{0.1, true}, {0.2, true}, {0.3, true}};
  const rollouts::rollout full{1,
                               2,
                               {"2.0"},
                               {rollout_kind::experiment,
                                {{5, 6s, criteria}},
                                {7},
                                8s,
                                criteria,
                                9s,
                                rollout_rewards{2, 3, 4s},
                                true,
                                true,
                                {"o"},
                                {"a"}},
                               true,
                               rollout_phase::ended,
                               3,
                               4s,
                               5s,
                               6s,
                               "why",
                               {{1s, 2, 3, 4}},
                               "trace"};
  expect_to_survive(rollouts::plan{"1.0", "0.9", 1s, full, {"0.8"}, full});
  expect_to_survive(rollouts::gate_rule{true, 5, {"a"}, {"b"}, "why", full});
  expect_to_survive(rollouts::node_report{
      "n",
      1s,
      {{"s",
        {"1.0", true, true, {{"2.0", {rollouts::version_state::remote, "p", true, true, 1, 2}}}}}},
      {{"1", "why"}}});
  expect_to_survive(rollouts::step_tally{1,
                                         2,
                                         {{1, {2, 3, 4}, {5, 6, 7}, {1, 2, 3}, 8, {4, 5, 6}}},
                                         {},
                                         {1, 2, 3, 4, 5, {{"a", "b", "c"}}},
                                         "alarm",
                                         "trace"});
  const auto is_readable = [&](std::size_t versions, std::size_t percents, rollout_kind kind) {
    rollouts::gate_rule rule{.opening = full};
    rule.opening->versions.resize(versions);
    rule.opening->options.percents.resize(percents);
    rule.opening->options.kind = kind;
    rule.opening->step = 1;
    try {
      return rollouts::decode<rollouts::gate_rule>(rollouts::encode(rule)) == rule;
    } catch (const std::runtime_error& failure) {
      return !contains(failure.what(), "it contradicts itself");
    }
  };
  EXPECT_TRUE(is_readable(7, 7, rollout_kind::experiment));
  for (const auto& [versions, percents] : {std::pair(8U, 8U), {0, 0}, {2, 1}})
    EXPECT_FALSE(is_readable(versions, percents, rollout_kind::experiment)) << versions;
  EXPECT_FALSE(is_readable(1, 1, rollout_kind::canary));
  EXPECT_THROW(static_cast<void>(rollouts::decode<rollouts::plan>(R"({"format": 2})")),
               std::runtime_error);
}

class an_operator : public simulated_shop {
 protected:
  an_operator() {
    node_.add_version<times<2>>("pricing", "2.0");
    node_.add_version_workers("pricing", "3.0", [](worker_context&) {
      return [](const int&) -> result<int> { return error{errc::bad_input, "no"}; };
    });
  }
  json order(const std::string& name, http_fields parameters = {}) {
    parameters.emplace_back("service", "pricing");
    const http_response response = send("POST", "/v1/rollouts/" + name, parameters);
    EXPECT_EQ(response.status, 200) << response.body;
    return json::parse(response.body)["services"][0];
  }
  json shown() { return json::parse(send("GET", "/v1/rollouts").body)["services"][0]; }
  static std::string columns(const json& rows, const std::vector<const char*>& names) {
    std::string text = join(rows, "; ", [&](const json& row) {
      return join(names, " ", [&](const char* name) { return row.at(name).dump(); });
    });
    std::erase(text, '"');
    return text;
  }
  static std::string roles(const json& service) {
    return columns(service["versions"], {"role", "share"});
  }
  void expect_metrics(const std::vector<std::string>& lines) {
    const std::string metrics = send("GET", "/metrics").body;
    for (const std::string& line : lines)
      EXPECT_TRUE(contains(metrics, "\ntroupe_" + line + "\n")) << line;
  }
  std::string flag(const std::string& path, const std::string& context) {
    const auto response = world_.request(
        "shop", {.method = "POST", .path = "/ofrep/v1/evaluate/flags" + path, .body = context});
    const json body = json::parse(response->body);
    return concat({std::to_string(response->status), " ", body.value("errorCode", ""),
                   body.value("variant", ""), " ", body.value("reason", "")});
  }

  service<int, int> prices_ =
      node_.add<times<1>>("pricing", {.shadow = safe_to_shadow<int, int>()});
};

TEST_F(an_operator, sees_the_roles_and_shares_that_each_order_gives) {
  EXPECT_TRUE(shown()["rollout"].is_null());
  const json started = order("start", {{"version", "2.0"}, {"steps", "25,100"}});
  EXPECT_EQ(roles(started), "primary 75.0; canary 25.0; standby 0.0");
  EXPECT_EQ(
      columns(json::array({started["rollout"]}), {"kind", "phase", "step", "steps", "reason"}),
      "canary running 1 [25.0,100.0] the new version has had no call yet");
  pass(1s);
  expect_metrics({R"(version_share{service="pricing",version="2.0"} 0.25)",
                  R"(version_role{role="canary",service="pricing",version="2.0"} 1)"});
  EXPECT_EQ(roles(order("promote")), "previous 0.0; primary 100.0; standby 0.0");
  EXPECT_EQ(columns(shown()["rollout"]["variants"], {"version"}), "1.0; 2.0");
  EXPECT_EQ(order("rollback")["rollout"]["kind"], "rollback");
  EXPECT_EQ(roles(order("start", {{"version", "2.0,3.0"}, {"ab", "10,20"}, {"for", "1h"}})),
            "primary 70.0; variant 10.0; variant 20.0");
  EXPECT_EQ(rollouts().stored_plan("pricing")->on_trial.size(), 2U);
  EXPECT_EQ(order("abort")["rollout"]["reason"], "by order");
  EXPECT_TRUE(rollouts().stored_plan("pricing")->on_trial.empty());
  EXPECT_EQ(order("activate", {{"version", "2.0"}})["rollout"]["kind"], "activation");
  EXPECT_EQ(shown()["previous"], "1.0");
  pass(1s);
  EXPECT_FALSE(contains(send("GET", "/metrics").body, R"(role="canary")"));
  expect_metrics({R"(rollout_changes_total{action="rolled_back"} 1)",
                  R"(rollout_changes_total{action="held"} 0)"});
  EXPECT_EQ(
      columns(json::parse(send("GET", "/v1/rollouts/history", {{"limit", "1"}}).body)["changes"],
              {"user", "action", "subject", "detail"}),
      "admin rollout promoted pricing activation of 2.0: 2.0 has replaced 1.0, by order");
}

TEST_F(an_operator, sees_the_calls_of_each_version_and_the_copies_of_a_shadow) {
  call_often(prices_.with_attributes({.version = "3.0"}), 2);
  order("start", {{"version", "3.0"}, {"shadow", "true"}});
  pass(1s);
  call_often(prices_, 3);
  pass(1s);
  EXPECT_EQ(roles(shown()), "primary 100.0; standby 0.0; shadow 100.0");
  EXPECT_EQ(columns(shown()["versions"], {"requests", "errors", "state", "nodes"}),
            "3 0 ready [troupe]; 0 0 ready [troupe]; 5 5 ready [troupe]");
  EXPECT_EQ(shown()["rollout"]["copies"].dump(),
            R"({"different":0,"dropped":0,"failed":3,"same":0})");
  expect_metrics({R"(version_requests_total{service="pricing",version="3.0"} 5)",
                  R"(version_errors_total{service="pricing",version="3.0"} 5)",
                  R"(version_errors_total{service="pricing",version="1.0"} 0)",
                  R"(version_missed_deadlines_total{service="pricing",version="1.0"} 0)",
                  R"(variant_requests_total{service="pricing",version="1.0"} 0)",
                  R"(version_seconds_count{mode="default",service="pricing",version="1.0"} 3)"});
}

TEST_F(an_operator, sees_a_held_canary_keep_its_share_and_degrade_the_node) {
  order("start", {{"version", "3.0"}, {"steps", "50,100"}, {"hold", "true"}});
  const int failed = call_often(prices_, 100)["bad_input"];
  pass(2s);
  const json held = shown()["rollout"];
  EXPECT_EQ(held["phase"], "held");
  EXPECT_EQ(columns(held["criteria"], {"name", "verdict"}).substr(0, 12), "errors fail;");
  EXPECT_EQ(held["course"].back()["fail"], 1);
  expect_metrics(
      {R"(variant_requests_total{service="pricing",version="3.0"} )" + std::to_string(failed)});
  EXPECT_PRED2(contains, send("GET", "/health").body, "pricing has failed and is held");
  EXPECT_PRED2(contains, rollouts().promote("pricing").text, "it has failed");
}

TEST_F(an_operator, learns_why_an_order_is_rejected) {
  EXPECT_EQ(rollouts().abort("prices").text,
            "no service 'prices' has versions; these have: pricing");
  EXPECT_EQ(send("GET", "/v1/versions", {{"service", "prices"}}).status, 400);
  EXPECT_EQ(send("POST", "/v1/rollouts/forget", {{"user", "nobody"}}).status, 400);
  for (const auto& [limit, code] : {std::pair("0", 400), {"10000", 200}, {"10001", 400}})
    EXPECT_EQ(send("GET", "/v1/rollouts/history", {{"limit", limit}}).status, code);
  EXPECT_PRED2(contains, rollouts().activate("pricing", "a/b").text, "no name of a version");
  EXPECT_PRED2(contains, rollouts().start("pricing", {"a/b"}).text, "no name of a version");
  EXPECT_PRED2(contains, rollouts().change_gate("a/b", {}).text, "no name of a gate");
  EXPECT_TRUE(rollouts().change_gate("new", {gate_order::action::remove}));
  EXPECT_TRUE(rollouts().change_gate("new", {}, {std::string(501, 'r')}));
  EXPECT_TRUE(rollouts().change_gate("new", {}, {"", std::string(257, 'u')}));
  EXPECT_FALSE(rollouts().change_gate("new", {}, {std::string(500, 'r'), std::string(256, 'u')}));
  const auto reward = [&](const char* value) {
    return send("POST", "/v1/rollouts/reward",
                {{"service", "pricing"}, {"request", "1"}, {"value", value}})
        .status;
  };
  order("start", {{"version", "2.0"}, {"share", "10"}});
  EXPECT_EQ(reward("1"), 400);
  order("start", {{"version", "2.0"}, {"share", "20"}, {"rewards", "1,2"}});
  for (const auto& [value, code] : {std::pair("0.9", 400), {"1", 200}, {"2", 200}, {"2.1", 400}})
    EXPECT_EQ(reward(value), code) << value;
}

TEST_F(an_operator, sets_gates_that_openfeature_evaluates) {
  send("POST", "/v1/gates/on", {{"name", "all"}});
  send("POST", "/v1/gates/share", {{"name", "some"}, {"share", "0.01"}, {"tenant", "7"}});
  EXPECT_EQ(
      columns(json::parse(send("GET", "/v1/gates").body)["gates"], {"name", "state", "allowed"}),
      "all on []; some 0.01 %, 1 allowed [7]");
  for (const auto& [context, outcome] : std::map<std::string, std::string>{
           {R"({"tenant": "7", "targetingKey": "k"})", "200 on TARGETING_MATCH"},
           {R"({"targetingKey": 7})", "200 on TARGETING_MATCH"},
           {R"({"targetingKey": 7.0})", "200 on TARGETING_MATCH"},
           {R"({"tenant": "8"})", "200 off SPLIT"},
           {R"({"tenant": 7.5})", "400 INVALID_CONTEXT "},
           {R"({"tenant": 9007199254740992.0})", "400 INVALID_CONTEXT "},
           {R"({"targetingKey": true})", "400 INVALID_CONTEXT "},
           {"[]", "400 INVALID_CONTEXT "},
           {"null", "400 TARGETING_KEY_MISSING "}}) {
    EXPECT_EQ(flag("/some", "{\"context\": " + context + "}"), outcome) << context;
    EXPECT_EQ(flag("/all", "{\"context\": " + context + "}"), "200 on STATIC") << context;
  }
  EXPECT_EQ(flag("/none", ""), "404 FLAG_NOT_FOUND ");
  for (const char* path : {"/all", ""}) EXPECT_EQ(flag(path, "{"), "400 PARSE_ERROR ");
  const http_response all = send("POST", "/ofrep/v1/evaluate/flags");
  EXPECT_EQ(columns(json::parse(all.body)["flags"], {"key"}), "all; some");
  const auto tag = std::ranges::find(all.headers, "ETag", &http_fields::value_type::first);
  ASSERT_NE(tag, all.headers.end());
  EXPECT_EQ(send("POST", "/ofrep/v1/evaluate/flags", {}, {{"If-None-Match", tag->second}}).status,
            304);
  send("POST", "/v1/gates/share", {{"name", "all"}, {"steps", "10,100"}});
  EXPECT_EQ(
      columns(json::array({json::parse(send("GET", "/v1/gates").body)["gates"][0]["opening"]}),
              {"phase", "step", "steps", "verdict"}),
      "running 1 [10.0,100.0] pass");
}

}  // namespace
}  // namespace troupe::test
