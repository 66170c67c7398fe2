#include <troupe/cluster_simulation.hpp>
#include <troupe/http_client.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>

#include "tests/support/without_general_rules.hpp"

namespace troupe {
namespace {

using namespace std::chrono_literals;
using timer_message = google::protobuf::BoolValue;

simulation_report ten_seconds_with(const std::string& fault, const std::string& settings,
                                   const service_options& options = {}) {
  simulation world;
  const auto work = [](const int& number, call_context& context) {
    context.simulated_cost(2ms);
    return number;
  };
  world.load(world.node("a").add_function("work", work, options),
             {.rate = 100, .request = [](rng& random) { return random.between(0, 1'000'000); }});
  world.inject(fault, settings);
  simulation_report report = world.run(10s);
  EXPECT_TRUE(report.passed()) << report;
  return report;
}

TEST(partial_failures, overload_multiplies_the_rate_while_it_lasts) {
  EXPECT_NEAR(static_cast<double>(ten_seconds_with("overload", "lasts: 5s").requests), 2000, 150);
}

TEST(partial_failures, only_the_impatient_callers_miss_their_deadline) {
  const simulation_report report = ten_seconds_with("impatient_caller", "share: 5%");
  EXPECT_EQ(report.errors,
            (decltype(report.errors){{"deadline_exceeded", report.faults.at("impatient_caller")}}));
}

TEST(partial_failures, a_poisoned_request_ends_each_isolated_worker_that_tries_it) {
  const simulation_report report =
      ten_seconds_with("poison_request", "", {.workers = 3, .idempotent = true, .isolated = true});
  EXPECT_EQ(report.errors, (decltype(report.errors){{"poisoned", 1}}));
  EXPECT_EQ(report.restarts, 2U);
}

TEST(partial_failures, a_poisoned_request_ends_the_node_of_another_worker_for_a_second) {
  const simulation_report report = ten_seconds_with("poison_request", "");
  EXPECT_EQ(report.faults.at("poison_request"), 1U);
  EXPECT_NEAR(static_cast<double>(report.errors.at("unavailable")), 100, 30);
}

TEST(partial_failures, a_hanging_request_frees_a_shared_worker_when_the_fault_ends) {
  const simulation_report report = ten_seconds_with("poison_request", "how: hang, lasts: 1s");
  EXPECT_EQ(report.faults.at("poison_request"), 1U);
  EXPECT_EQ(report.restarts, 0U);
  EXPECT_FALSE(report.errors.contains("deadline_exceeded")) << report;
}

/// A request without a value sets a timer.
struct reminder {
  timer_message has_rung;

  timer_message operator()(const timer_message& rings, call_context& context) {
    timer_message later;
    later.set_value(true);
    if (!rings.value()) this_key(context).set_timer("ring", 2s, later);
    return std::exchange(has_rung, rings);
  }
  [[nodiscard]] timer_message save() const { return has_rung; }
  void restore(const timer_message& saved) { has_rung = saved; }
};

TEST(partial_failures, a_poisoned_timer_outlasts_its_node_and_spares_calls) {
  simulation world{without_general_rules()};
  const cluster_simulation cluster(world, 1, [](group& /*node*/, cluster_handle& members) {
    members.add_keyed<reminder>("reminders", {.recovery = key_recovery::store, .max_timers = 1});
  });
  world.inject("poison_request", "of: timer, lasts: 30s");
  world.at(1s, [&] {
    EXPECT_TRUE(
        (cluster.service<timer_message, timer_message>("n1", "reminders", "a").call({}, 1s)));
  });
  EXPECT_GE(world.run(35s).faults.at("poison_request"), 2U);
}

TEST(partial_failures, a_store_stalls_only_for_the_nodes_of_the_target) {
  simulation world;
  const cluster_simulation cluster(world, 2, [](group& /*node*/, cluster_handle& /*members*/) {});
  world.inject("store_stall", "target: 'n2/*'");
  world.at(1s, [&] {
    EXPECT_TRUE(cluster.handle("n1").store().select<int>("SELECT 1"));
    EXPECT_FALSE(cluster.handle("n2").store().select<int>("SELECT 1"));
  });
  EXPECT_TRUE(world.run(2s).passed());
}

TEST(partial_failures, a_frozen_server_answers_again_when_the_fault_ends) {
  simulation world;
  world.serve("http://rates.example",
              [](const http_request&, rng&) { return simulated_response{}; });
  const auto rates = add_http_client(world.node("a"), "rates", {.url = "http://rates.example"});
  world.inject("server_stall", "lasts: 3s");
  world.at(1s,
           [&] { EXPECT_EQ(rates.call({.path = "/"}, 1s).error().code, errc::deadline_exceeded); });
  world.at(4s, [&] { EXPECT_TRUE(rates.call({.path = "/"}, 1s)); });
  EXPECT_TRUE(world.run(5s).passed());
}

}  // namespace
}  // namespace troupe
