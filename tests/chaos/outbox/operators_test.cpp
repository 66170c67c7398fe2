#include <troupe/privacy.hpp>
#include <troupe/topic.hpp>

#include <google/protobuf/struct.pb.h>
#include <nlohmann/json.hpp>

#include "messages/cluster.pb.h"
#include "runtime/store/database.hpp"
#include "tests/chaos/outbox/outbox_fixture.hpp"

namespace troupe::outbox_tests {
namespace {

using namespace std::chrono_literals;

testing::AssertionResult mentions(const std::string& text,
                                  std::initializer_list<std::string> parts) {
  for (const std::string& part : parts) {
    if (text.find(part) == std::string::npos) return testing::AssertionFailure() << text;
  }
  return testing::AssertionSuccess();
}

struct guarded_diary : diary {
  const errc* failure = nullptr;

  result<note> operator()(const note& entry) {
    if (*failure != errc::none && !entry.text.empty()) return error{*failure, "not today"};
    return diary::operator()(entry);
  }
};

class operated_keys : public outbox_fixture {
 protected:
  void SetUp() override {
    start(1, [](group&, cluster_handle&) {});
    cluster_->add_node("n2", [this](group&, cluster_handle& members) { install(members); },
                       {privacy_module()});
  }

  void install(cluster_handle& members) {
    const topic<note> news(members, "news", {.stored = true});
    members.add_keyed<guarded_diary>(
        "diaries", {.recovery = key_recovery::store},
        [this](const std::string&) { return guarded_diary{{}, &failure_}; });
    add_scripted_keys(members, 1000, [news](const note& request, const key_context& key) {
      if (request.text == "publish") return news.publish_stored(key, {"event"});
      if (request.text == "subscribe")
        news.subscribe_stored("diaries", key);
      else
        key.send("diaries", "d", request);
      return error{};
    });
    members.add_keyed<diary>("tickets",
                             {.recovery = key_recovery::store, .service = {.workers = 1}},
                             [](const std::string& key) { return diary{{key.substr(1)}}; });
    const auto remind = [](const note& request, const key_context& key) {
      if (request.text == "ring") return error{errc::unavailable, "no bell"};
      key.set_timer("bell", 1s, note{"ring"});
      return error{};
    };
    members.add_keyed<scripted_key>("bells", {.max_timers = 1},
                                    [remind](const std::string&) { return scripted_key{remind}; });
  }

  http_response http(const char* method, const std::string& path,
                     const http_fields& parameters = {}, const std::string& role = "admin") {
    const auto response = world_->request("n2", {.method = method,
                                                 .path = path,
                                                 .parameters = parameters,
                                                 .headers = {{"authorization", "Bearer " + role}}});
    if (!response) throw std::runtime_error(response.error().text);
    return *response;
  }
  http_response order(const std::string& name, const http_fields& parameters,
                      const std::string& role = "admin") {
    return http("POST", "/v1/cluster/pending/" + name, parameters, role);
  }
  http_response privacy(const std::string& action, const char* subject) {
    const auto response = world_->request("n2", {.method = "POST",
                                                 .path = "/v1/privacy/" + action,
                                                 .parameters = {{"reason", "a case"}},
                                                 .body = subject});
    if (!response) throw std::runtime_error(response.error().text);
    return *response;
  }
  nlohmann::json entries(const http_fields& parameters = {}) {
    return nlohmann::json::parse(http("GET", "/v1/cluster/pending", parameters, "operator").body)
        .at("entries");
  }
  std::vector<nlohmann::json> entries_by_pages(http_fields parameters, std::size_t limit) {
    parameters.insert(parameters.end(), {{"limit", std::to_string(limit)}, {"after", ""}});
    std::vector<nlohmann::json> all;
    for (;;) {
      const auto page = nlohmann::json::parse(http("GET", "/v1/cluster/pending", parameters).body);
      EXPECT_LE(page.at("entries").size(), limit);
      std::ranges::copy(page.at("entries"), std::back_inserter(all));
      if (page.at("next").is_null()) return all;
      parameters.back().second = page.value("next", "");
    }
  }
  nlohmann::json letters() { return entries({{"dead", "true"}}); }
  static http_fields naming(const nlohmann::json& entry) {
    return {{"service", entry.value("service", "")},
            {"key", entry.value("key", "")},
            {"id", entry.value("id", "")}};
  }
  std::string health_of(const std::string& name) {
    const auto page = nlohmann::json::parse(http("GET", "/health").body);
    for (const auto& part : page.at("components")) {
      if (part.at("name") == name) return part.dump();
    }
    return "missing";
  }
  void send(const std::string& key, std::initializer_list<const char*> texts) {
    for (const char* text : texts) ASSERT_EQ(ask("senders", key, text), "ok");
    wait(2s);
  }
  store::sql_rows sql(const std::string& statement,
                      std::initializer_list<store::sql_value> values = {}) {
    const auto rows = cluster_->handle("n2").store().query(statement, values);
    if (!rows) throw std::runtime_error(rows.error().text);
    return *rows;
  }
  void save_diary(const std::string& bytes) {
    sql("INSERT INTO troupe_leases VALUES ('diaries:d', '', 1, 0)");
    sql("INSERT INTO troupe_values VALUES ('diaries:d', 'state', $1, 1)", {store::blob{bytes}});
  }
  std::string saved_diary() {
    return sql("SELECT value FROM troupe_values WHERE lease = 'diaries:d' AND key = 'state'")
        .at(0)
        .at(0);
  }
  void run_stranger(const std::string& name_and_services) {
    for (int second = 0; second < 15; ++second) {
      sql("REPLACE INTO troupe_settings VALUES (':member:1:x', CAST(troupe_now() || $1 AS BLOB))",
          {" " + name_and_services});
      wait(1s);
    }
  }

  errc failure_ = errc::none;
};

TEST_F(operated_keys, work_that_keeps_failing_shows_in_health_and_gauges_until_it_has_run) {
  failure_ = errc::unavailable;
  send("ann", {"a", "b"});
  wait(10s);
  EXPECT_TRUE(mentions(health_of("pending_work"), {"healthy"}));
  wait(30s);
  EXPECT_TRUE(mentions(health_of("pending_work"), {"degraded", "senders to diaries: 2"}));
  const std::string gauge = R"(troupe_pending_work{kind="send",service="senders"} )";
  EXPECT_TRUE(mentions(http("GET", "/metrics").body, {gauge + "2"}));
  failure_ = errc::none;
  wait(30s);
  EXPECT_TRUE(mentions(health_of("pending_work"), {"healthy"}));
  EXPECT_TRUE(mentions(http("GET", "/metrics").body, {gauge + "0"}));
}

TEST_F(operated_keys, a_service_is_degraded_while_a_full_outbox_refuses_most_of_its_calls) {
  failure_ = errc::unavailable;
  while (ask("senders", "ann", "a") == "ok") continue;
  wait(11s);
  for (int round = 0; round < 5; ++round) {
    EXPECT_EQ(health_of("services/senders/calls"), "missing");
    ASSERT_NE(ask("senders", "ann", "a"), "ok");
  }
  ASSERT_EQ(ask("senders", "bob", "a"), "ok");
  ASSERT_EQ(ask("senders", "bob", "a"), "ok");
  EXPECT_TRUE(mentions(health_of("services/senders/calls"), {"degraded", "overloaded"}));
}

TEST_F(operated_keys, a_failing_timer_of_a_key_in_memory_is_reported_and_can_be_dropped) {
  ASSERT_EQ(ask("bells", "ann", "set"), "ok");
  wait(45s);
  EXPECT_TRUE(mentions(health_of("pending_work"), {"due timers of bells: 1"}));
  EXPECT_EQ(order("drop", naming(entries().at(0))).status, 200);
  EXPECT_EQ(entries().size(), 0);
}

TEST_F(operated_keys, only_an_admin_retries_and_drops_and_the_audit_log_has_no_key) {
  failure_ = errc::bad_input;
  send("50% +\xff", {"a", "b"});
  failure_ = errc::none;
  const nlohmann::json dead = letters();
  ASSERT_EQ(dead.size(), 2);
  EXPECT_EQ(http("GET", "/v1/cluster/pending", {}, "viewer").status, 403);
  EXPECT_EQ(order("drop", naming(dead[0]), "operator").status, 403);
  EXPECT_EQ(order("drop", naming(dead[0])).status, 200);
  EXPECT_EQ(order("retry", naming(dead[0])).status, 400);
  EXPECT_EQ(order("retry", naming(dead[1])).status, 200);
  wait(2s);
  EXPECT_EQ(ask("diaries", "d"), "b");
  const audit_entry last = cluster_->handle("n2").store().audit_records(0)->back().entry;
  EXPECT_EQ(last.action + ": " + last.detail, "cluster retry: senders");
}

TEST_F(operated_keys, the_list_shows_each_key_as_one_word_that_is_no_option) {
  failure_ = errc::bad_input;
  send("-a b-c", {"a"});
  const nlohmann::json dead = letters();
  ASSERT_EQ(dead.size(), 1);
  EXPECT_EQ(dead[0].at("key"), "%2da%20b-c");
  EXPECT_EQ(order("drop", naming(dead[0])).status, 200);
  EXPECT_EQ(letters().size(), 0);
}

TEST_F(operated_keys, a_replay_brings_the_letters_of_its_period_once_and_in_their_order) {
  failure_ = errc::bad_input;
  send("ann", {"early"});
  wait(1min);
  std::string expected;
  for (int number = 0; number < 300; ++number) {
    expected += std::to_string(number);
    ASSERT_EQ(ask("senders", "ann", std::to_string(number)), "ok");
  }
  wait(10s);
  failure_ = errc::none;
  send("ann", {"later"});
  EXPECT_TRUE(mentions(order("replay", {{"since", "1m"}}).body, {R"("replayed":300,"failed":0)"}));
  EXPECT_TRUE(mentions(order("replay", {{"since", "1m"}}).body, {R"("replayed":0,)"}));
  wait(10s);
  EXPECT_EQ(ask("diaries", "d"), "later" + expected);
  EXPECT_EQ(letters().size(), 1);
}

TEST_F(operated_keys, a_wrong_period_key_or_cursor_is_rejected) {
  for (const char* since :
       {"yesterday", "-5", "30", "2020-02-30T00:00:00Z", "9999-01-01T00:00:00Z"})
    EXPECT_EQ(order("replay", {{"since", since}}).status, 400) << since;
  EXPECT_EQ(order("replay", {{"since", "1m"}, {"service", "sendres"}}).status, 400);
  EXPECT_EQ(order("replay", {{"since", "1m"}, {"until", "2m"}}).status, 400);
  EXPECT_EQ(order("replay", {{"since", "1970-01-01T00:00:01Z"}}).status, 200);
  EXPECT_EQ(http("GET", "/v1/cluster/pending", {{"key", "ann"}}).status, 400);
  EXPECT_EQ(http("GET", "/v1/cluster/pending", {{"after", "nowhere"}}).status, 400);
}

TEST_F(operated_keys, the_letter_of_a_service_that_no_node_runs_can_be_dropped) {
  failure_ = errc::bad_input;
  send("ann", {"a"});
  sql("UPDATE troupe_leases SET name = 'gone:ann' WHERE name = 'senders:ann'");
  sql("UPDATE troupe_values SET lease = 'gone:ann' WHERE lease = 'senders:ann'");
  EXPECT_TRUE(mentions(order("replay", {{"since", "1m"}}).body, {R"("failed":1)"}));
  EXPECT_EQ(order("drop", naming(letters().at(0))).status, 200);
  EXPECT_EQ(letters().size(), 0);
}

TEST_F(operated_keys, work_of_a_service_that_no_node_runs_says_so) {
  failure_ = errc::unavailable;
  send("ann", {"a"});
  sql("UPDATE troupe_leases SET name = 'gone:ann' WHERE name = 'senders:ann'");
  sql("UPDATE troupe_values SET lease = 'gone:ann' WHERE lease = 'senders:ann'");
  EXPECT_EQ(entries({{"service", "gone"}}).at(0).at("reason"), "no member runs the service 'gone'");
}

TEST_F(operated_keys, a_limit_holds_for_timers_in_memory_and_stored_sends_together) {
  failure_ = errc::unavailable;
  send("ann", {"a", "b", "c"});
  for (const char* key : {"x", "y", "z"}) ASSERT_EQ(ask("bells", key, "set"), "ok");
  wait(20s);
  for (std::size_t limit = 1; limit <= 7; ++limit) {
    const auto all = entries_by_pages({}, limit);
    EXPECT_EQ(all.size(), 6U) << limit;
    EXPECT_EQ(std::set(all.begin(), all.end()).size(), 6U) << limit;
  }
  for (const char* limit : {"0", "1001", "few"})
    EXPECT_EQ(http("GET", "/v1/cluster/pending", {{"limit", limit}}).status, 400) << limit;
}

TEST_F(operated_keys, subscriptions_are_listed_in_the_words_that_end_them) {
  for (const char* key : {"c", "a b", "d"}) send(key, {"subscribe"});
  const auto all = entries_by_pages({{"subscriptions", "true"}}, 2);
  ASSERT_EQ(all.size(), 3U);
  EXPECT_EQ(all[0].at("key"), "a%20b");
  EXPECT_EQ(order("unsubscribe", {{"topic", all[0].value("topic", "")},
                                  {"service", all[0].value("service", "")},
                                  {"key", all[0].value("key", "")}})
                .status,
            200);
  EXPECT_EQ(entries({{"subscriptions", "true"}}).size(), 2U);
  EXPECT_EQ(entries({{"subscriptions", "true"}, {"service", "diaries"}, {"key", "d"}}).size(), 1U);
  EXPECT_EQ(
      http("GET", "/v1/cluster/pending", {{"subscriptions", "true"}, {"dead", "true"}}).status,
      400);
}

TEST_F(operated_keys, the_end_of_a_subscription_drops_its_events) {
  failure_ = errc::unavailable;
  send("d", {"subscribe", "publish"});
  ASSERT_EQ(entries().size(), 1);
  EXPECT_EQ(order("unsubscribe", {{"topic", "news"}, {"service", "diaries"}}).status, 400);
  EXPECT_EQ(order("unsubscribe", {{"topic", "news"}, {"service", "diaries"}, {"key", "d"}}).status,
            200);
  send("d", {"publish"});
  EXPECT_EQ(entries().size(), 0);
}

TEST_F(operated_keys, an_erasure_deletes_the_dead_letters_of_its_subject_unless_those_are_held) {
  failure_ = errc::bad_input;
  send("bob", {"for ann;", "for anna;", "for ann and eve;"});
  ASSERT_EQ(privacy("hold", "eve").status, 200);
  EXPECT_TRUE(mentions(order("drop", naming(letters().at(0))).body, {"legal hold"}));
  EXPECT_TRUE(mentions(privacy("erase", "ann").body, {"a legal hold covers rows"}));
  failure_ = errc::none;
  EXPECT_EQ(order("replay", {{"since", "1h"}}).status, 200);
  wait(5s);
  EXPECT_EQ(ask("diaries", "d"), "for anna;for ann and eve;");
}

TEST_F(operated_keys, pending_work_is_exported_and_outlasts_an_erasure_which_says_so) {
  failure_ = errc::bad_input;
  send("ann", {"refused"});
  failure_ = errc::unavailable;
  send("ann", {"a payment;"});
  send("bob", {"for ann;", "for anna;"});
  ASSERT_EQ(ask("bells", "ann", "set"), "ok");
  wait(5s);
  EXPECT_TRUE(
      mentions(privacy("export", "ann").body, {"\"for ann;\"", "\"refused\"", "bells:ann"}));
  const nlohmann::json report = nlohmann::json::parse(privacy("erase", "ann").body);
  EXPECT_EQ(report.at("remaining").back().at("table"), "pending work of keys");
  EXPECT_EQ(report.at("remaining").back().at("rows"), 2);
  EXPECT_EQ(report.at("problems").size(), 1U);
  EXPECT_EQ(letters().size(), 0);
  EXPECT_EQ(entries({{"service", "bells"}}).size(), 1);
  failure_ = errc::none;
  wait(1min);
  EXPECT_TRUE(mentions(ask("diaries", "d"), {"a payment;", "for ann;", "for anna;"}));
  EXPECT_TRUE(mentions(privacy("erase", "ann").body, {R"("problems":[])"}));
}

TEST_F(operated_keys, a_read_and_a_change_leave_the_fields_of_another_release_in_the_state) {
  const std::string bytes = "\n\1x\x10\7";
  save_diary(bytes);
  EXPECT_EQ(ask("diaries", "d"), "x");
  EXPECT_EQ(ask("diaries", "d"), "x");
  EXPECT_EQ(saved_diary(), bytes);
  EXPECT_EQ(ask("diaries", "d", "y"), "xy");
  EXPECT_EQ(saved_diary(), "\n\2xy\x10\7");
}

TEST_F(operated_keys, a_new_key_that_is_only_read_is_not_stored) {
  for (const std::string key : {"1a", "2a", "3b", "4"})
    EXPECT_EQ(ask("tickets", key), key.substr(1));
  EXPECT_EQ(sql("SELECT lease FROM troupe_values WHERE key = 'state' ORDER BY 1"),
            store::sql_rows());
}

TEST_F(operated_keys, a_field_of_another_wire_type_fails_its_key_and_sends_to_it_wait) {
  save_diary("\x08\7");
  EXPECT_EQ(ask("diaries", "d", "y"), "poisoned");
  send("ann", {"a"});
  wait(30s);
  EXPECT_EQ(entries().size(), 1);
  EXPECT_EQ(saved_diary(), "\x08\7");
}

TEST_F(operated_keys, a_loss_that_no_restart_of_the_database_announces_is_found_by_the_marks) {
  wait(7s);
  sql("CREATE TABLE earlier AS SELECT * FROM troupe_settings");
  send("ann", {"a"});
  EXPECT_TRUE(mentions(health_of("cluster"), {"healthy"}));
  sql("REPLACE INTO troupe_settings SELECT * FROM earlier");
  sql("DELETE FROM troupe_values");
  wait(30s);
  EXPECT_EQ(ask("diaries", "d"), "");
  EXPECT_TRUE(mentions(health_of("cluster"), {"degraded", "went back in time"}));
}

TEST_F(operated_keys, a_stranger_with_the_same_service_degrades_the_node_while_it_runs) {
  for (const char* harmless : {"n1 diaries", "n9 others"}) {
    run_stranger(harmless);
    EXPECT_TRUE(mentions(health_of("cluster"), {"healthy"})) << harmless;
  }
  run_stranger("n9 others diaries");
  EXPECT_TRUE(mentions(health_of("cluster"), {"a second cluster", "n9"}));
  wait(25s);
  EXPECT_TRUE(mentions(health_of("cluster"), {"healthy"}));
}

TEST_F(operated_keys, an_error_of_the_store_does_not_name_its_file) {
  EXPECT_EQ(cluster_->handle("n2").store().query("SELECT * FROM absent").error().text,
            "SQLite: no such table: absent");
}

TEST(a_failed_connection, names_its_server_and_user_only_in_the_status) {
  const std::string reason =
      R"(PostgreSQL: connection to server at "db" (192.0.2.1), port 5432 failed: FATAL:  role "ann" does not exist)";
  store::database pool({.connect = [&]() -> std::unique_ptr<store::sql_connection> {
    throw store::sql_error(errc::unavailable, reason);
  }});
  pool.hide_address("/unused");
  EXPECT_EQ(pool.run({}).text,
            "PostgreSQL: the connection failed: FATAL:  role (see the log of the node)");
  EXPECT_EQ(pool.status().problem, reason);
}

TEST(a_saved_state, is_checked_within_maps_and_nested_messages) {
  using google::protobuf::Struct;
  EXPECT_NO_THROW(detail::check_wire_types<Struct>("\n\7\n\1k\x12\2\x20\1"));
  EXPECT_THROW(detail::check_wire_types<Struct>("\n\7\n\1k\x12\2\x10\1"), std::runtime_error);
  EXPECT_THROW(detail::check_wire_types<Struct>("\n\5\n\1k\x10\1"), std::runtime_error);
}

TEST(a_saved_state, of_the_lite_runtime_may_have_unknown_fields_and_lists_in_either_form) {
  using cluster::wire::Heartbeat;
  for (const char* bytes : {"\x10\1", "\x78\1", "\031stuvwxyz", "\032\010stuvwxyz"})
    EXPECT_NO_THROW(detail::check_wire_types<Heartbeat>(bytes));
  EXPECT_THROW(detail::check_wire_types<Heartbeat>("\x08\1"), std::runtime_error);
}

TEST(a_saved_state, has_the_same_bytes_for_equal_maps) {
  google::protobuf::Struct rising;
  google::protobuf::Struct falling;
  for (int number = 0; number <= 100; ++number) {
    (*rising.mutable_fields())[std::to_string(number)].set_bool_value(true);
    (*falling.mutable_fields())[std::to_string(100 - number)].set_bool_value(true);
  }
  EXPECT_EQ(detail::serialize_state(rising), detail::serialize_state(falling));
}

}  // namespace
}  // namespace troupe::outbox_tests
