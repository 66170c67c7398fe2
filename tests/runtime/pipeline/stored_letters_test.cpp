#include <troupe/cluster_simulation.hpp>
#include <troupe/dead_letters.hpp>
#include <troupe/pipeline_inlet.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>

#include "tests/support/contains.hpp"

namespace troupe::letter_tests {
namespace {

using namespace std::chrono_literals;
using amount = google::protobuf::Int32Value;

amount amount_of(int value) {
  amount out;
  out.set_value(value);
  return out;
}

struct balance {
  amount total = {};

  result<amount> operator()(const amount& added) {
    if (total.value() + added.value() < 0) return error{errc::bad_input, "overdrawn"};
    return total = amount_of(total.value() + added.value());
  }
  [[nodiscard]] amount save() const { return total; }
  void restore(const amount& saved) { total = saved; }
};

/// Two nodes book items on a stored key. Their sinks fail with `sink_error_`.
class a_stored_letter : public testing::Test {
 protected:
  a_stored_letter() {
    for (const char* name : {"n1", "n2"}) {
      const auto install = [this, name](group& host, cluster_handle& members) {
        members.add_keyed<balance>("balances", {.recovery = key_recovery::store});
        const stored_dead_letters<amount> letters(host, "billing", members.store(),
                                                  {.max_letters = 3});
        const auto sink = sink_function<amount>([this](const amount&) {
          arrived_ += sink_error_ == errc::none ? 1 : 0;
          return error{sink_error_, "closed"};
        });
        add_pipeline(host, "billing",
                     letters.with_replays(inlets_.try_emplace(name, 100).first->second.source()),
                     stage("book", members.service<amount, amount>("balances")), sink,
                     {.max_items = 2}, letters.sink());
      };
      cluster_.add_node(name, install, {dead_letters_module()});
    }
  }
  void wait(duration time) {
    cluster_.handle("n1").wait_until([](const cluster_view&) { return false; }, time);
  }
  void offer(int value, const std::string& identity = {}) {
    EXPECT_FALSE(inlets_.at("n1").offer(amount_of(value), {.key = "alice", .identity = identity}));
    wait(1s);
  }
  http_response send(const std::string& action, const std::string& id = "all",
                     const std::string& role = "admin") {
    http_response response =
        *world_.request("n2", {.method = action == "show" ? "GET" : "POST",
                               .path = "/v1/dead-letters/" + action,
                               .parameters = {{"pipeline", "billing"}, {"id", id}},
                               .headers = {{"Authorization", "Bearer " + role}}});
    if (response.status == 200) wait(4s);
    return response;
  }
  std::string stored(const std::string& column) {
    return cluster_.handle("n1")
        .store()
        .query("SELECT " + column + " FROM pipeline_dead_letters")
        ->at(0)
        .at(0);
  }
  void change_rows(const std::string& assignment) {
    EXPECT_FALSE(cluster_.handle("n1").store().transaction([&](store::sql_connection& connection) {
      connection.execute("UPDATE pipeline_dead_letters SET " + assignment);
    }));
  }
  int book(int value) {
    return cluster_.service<amount, amount>("n1", "balances", "alice")
        .call(amount_of(value), 5s)
        ->value();
  }

  errc sink_error_ = errc::bad_input;
  int arrived_ = 0;
  std::map<std::string, pipeline_inlet<amount>> inlets_;
  simulation world_;
  cluster_simulation cluster_{world_, 0, {}};
};

TEST_F(a_stored_letter, needs_no_sink_in_a_node_with_the_module) {
  const pipeline_inlet<amount> inlet(10);
  std::optional<pipeline> plain;
  const auto sink = sink_function<amount>([this](const amount& item) {
    arrived_ += sink_error_ == errc::none ? item.value() : 0;
    return error{sink_error_, "closed"};
  });
  cluster_.add_node("n3",
                    [&](group& host, cluster_handle& /*members*/) {
                      plain = add_pipeline(host, "plain", inlet.source(), pipeline_stages<amount>(),
                                           sink);
                    },
                    {dead_letters_module()});
  EXPECT_FALSE(inlet.offer(amount_of(3)));
  EXPECT_FALSE(inlet.offer(amount_of(4)));
  wait(2s);
  EXPECT_EQ(stored("pipeline"), "plain");
  EXPECT_EQ(stored("COUNT(*)"), "2");
  EXPECT_EQ(plain->status().acknowledged, 2U);
  sink_error_ = errc::none;
  change_rows("replay_ms = 1");
  wait(4s);
  EXPECT_EQ(arrived_, 7);
  EXPECT_EQ(stored("COUNT(*)"), "0");
}

TEST_F(a_stored_letter, is_one_however_often_it_dies_and_counts_once_in_an_earlier_stage) {
  offer(5, "order-1");
  offer(5, "order-1");
  send("replay");
  EXPECT_EQ(stored("deaths"), "3");
  sink_error_ = errc::none;
  send("replay", stored("id"));
  EXPECT_EQ(stored("COUNT(*)"), "0");
  EXPECT_EQ(arrived_, 1);
  EXPECT_EQ(book(0), 5);
}

TEST_F(a_stored_letter, is_decided_anew_by_the_key_that_has_rejected_it) {
  sink_error_ = errc::none;
  offer(-5);
  send("replay");
  book(7);
  send("replay");
  EXPECT_EQ(book(0), 2);
}

TEST_F(a_stored_letter, waits_for_room_which_a_replay_makes) {
  for (int index = 0; index < 6; ++index) offer(1);
  EXPECT_EQ(stored("COUNT(*)"), "3");
  sink_error_ = errc::none;
  send("replay");
  send("replay");
  EXPECT_EQ(arrived_, 6);
  EXPECT_EQ(book(0), 6);
}

TEST_F(a_stored_letter, does_not_come_back_if_it_was_dropped_during_its_replay) {
  offer(1);
  sink_error_ = errc::unavailable;
  send("replay");
  EXPECT_EQ(send("replay").status, 400);
  sink_error_ = errc::bad_input;
  EXPECT_EQ(send("drop").body, "{\"letters\":1}\n");
  EXPECT_EQ(stored("COUNT(*)"), "0");
}

TEST_F(a_stored_letter, is_taken_over_when_a_claim_expires_but_not_while_its_node_works_on_it) {
  offer(1);
  sink_error_ = errc::unavailable;
  change_rows("replay_ms = troupe_now() + 1000");
  wait(35s);
  sink_error_ = errc::none;
  wait(4s);
  EXPECT_EQ(arrived_, 1);
}

TEST_F(a_stored_letter, of_another_type_is_kept_and_says_so) {
  offer(1);
  change_rows("type = 'Order'");
  send("replay");
  EXPECT_EQ(stored("reason"), "the stored Order cannot be read as google.protobuf.Int32Value");
  EXPECT_EQ(stored("replay_ms"), "0");
}

TEST_F(a_stored_letter, shows_its_item_only_to_an_admin_and_the_audit_log_says_so) {
  offer(-42);
  const std::string id = stored("id");
  const std::string page =
      world_.request("n2", {.path = "/v1/dead-letters", .parameters = {{"pipeline", "billing"}}})
          ->body;
  EXPECT_PRED2(contains, page, id);
  EXPECT_FALSE(contains(page, "alice") || contains(page, "overdrawn"));
  EXPECT_EQ(send("show", id, "operator").status, 403);
  EXPECT_EQ(send("drop", id, "viewer").status, 403);
  EXPECT_EQ(send("drop", "' OR ''='").status, 400);
  EXPECT_PRED2(contains, send("show", id).body, "value: -42");
  EXPECT_EQ(cluster_.handle("n1").store().audit_records(0)->back().entry.action,
            "dead-letters show");
}

}  // namespace
}  // namespace troupe::letter_tests
