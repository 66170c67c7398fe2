#include <gtest/gtest.h>

#include <troupe/module.hpp>
#include <troupe/personal_data.hpp>
#include <troupe/privacy.hpp>
#include <troupe/simulation.hpp>
#include <troupe/store.hpp>

#include "tests/support/contains.hpp"

namespace troupe::privacy::follower_tests {
namespace {

using namespace std::chrono_literals;
using names = std::vector<std::string>;

struct guest_list final : node_module, personal_data_holder {
  explicit guest_list(const module_context& /*node*/) {}
  result<std::vector<personal_record>> export_data(const data_subject& /*subject*/) override {
    return std::vector<personal_record>();
  }
  error erase_data(const data_subject& subject) override {
    if (is_locked) throw 7;
    std::erase_if(guests, [&](const std::string& guest) { return subject.occurs_in(guest); });
    return {};
  }

  names guests{"alice", "bob"};
  bool is_locked = false;
};

struct an_order_follower : testing::Test {
  an_order_follower() {
    world.node("inn", {troupe::store_module(), troupe::privacy_module(),
                       define_module<guest_list>("guests").needs("store").tables(
                           {"rooms"}, {{"CREATE TABLE rooms (number BIGINT)"}})});
    world.require("the guests are noted", [this] {
      guests = module().guests;
      return true;
    });
    world.inject("crash", "how: kill, target: '*/services/privacy', every: 700ms");
    world.at(5s, [this] {
      world.request("inn",
                    {.method = "POST",
                     .path = "/v1/privacy/erase",
                     .headers = {{"Content-Type", "text/plain"}},
                     .body = "alice"},
                    [this](const result<http_response>& response) { report = response->body; });
    });
  }
  guest_list& module() { return world.find_module<guest_list>("inn"); }
  void expect_finished_at(duration time, int order) {
    world.at(time, [this, order] {
      EXPECT_EQ(*world.find_module<durable_store>("inn").select<int>(
                    "SELECT finished FROM privacy_nodes"),
                std::vector{order});
    });
  }

  simulation world;
  std::string report;
  names guests;
};

TEST_F(an_order_follower, erases_only_the_subject_although_it_crashes) {
  expect_finished_at(19s, 2);
  EXPECT_GT(world.run(20s).restarts, 10U);
  EXPECT_PRED2(contains, report, R"("problems":[])");
  EXPECT_EQ(guests, names{"bob"});
}

TEST_F(an_order_follower, finishes_an_erasure_that_had_failed_before_its_crash) {
  module().is_locked = true;
  expect_finished_at(14s, 0);
  world.at(15s, [this] { module().is_locked = false; });
  expect_finished_at(24s, 2);
  EXPECT_GT(world.run(25s).restarts, 10U);
  EXPECT_PRED2(contains, report, "it threw");
  EXPECT_EQ(guests, names{"bob"});
}

TEST_F(an_order_follower, waits_for_a_node_with_a_heartbeat_and_for_one_that_has_only_reported) {
  world.at(4s, [this] {
    ASSERT_FALSE(
        world.find_module<durable_store>("inn").transaction([](store::sql_connection& sql) {
          sql.execute_script(R"(
          INSERT INTO privacy_nodes VALUES ('a', 'beating', 'a', 0, 0, 0, troupe_now() - 90000),
            ('b', 'starting', 'b', 0, 0, 0, troupe_now() + 90000), ('c', 'gone', 'c', 0, 0, 0, troupe_now() - 90000);
          INSERT INTO troupe_settings VALUES (':node:1:a', CAST((troupe_now() + 90000) || ' beating' AS BLOB)))");
        }));
  });
  static_cast<void>(world.run(60s));
  EXPECT_PRED2(contains, report, "node beating has not replied");
  EXPECT_PRED2(contains, report, "node starting has not replied");
  EXPECT_FALSE(contains(report, "node gone has not replied"));
}

}  // namespace
}  // namespace troupe::privacy::follower_tests
