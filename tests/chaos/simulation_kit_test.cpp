#include <troupe/caf.hpp>
#include <troupe/simulation.hpp>

#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <iostream>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "tests/chaos/shop.hpp"
#include "tests/support/bare_function.hpp"
#include "tests/support/paths.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

TEST(simulation_kit, finds_nothing_in_a_shop_without_bug) {
  const auto found = explore(
      100, [](const simulation_options& options) { return play_shop(shop_bug::none, options); });
  EXPECT_TRUE(found.passed()) << found;
  EXPECT_EQ(found.runs, 100U);
}

struct planted_bug {
  shop_bug bug;
  const char* broken_rule;

  friend std::ostream& operator<<(std::ostream& out, const planted_bug& planted) {
    return out << planted.broken_rule;
  }
};

class planted_shop_bug : public testing::TestWithParam<planted_bug> {};

TEST_P(planted_shop_bug, breaks_its_rule_within_1000_seeds) {
  const auto found = explore(
      1000, [](const simulation_options& options) { return play_shop(GetParam().bug, options); });
  EXPECT_EQ(std::ranges::count(found.failure.violations, GetParam().broken_rule), 1) << found;
  std::cout << "after " << found.runs << " seeds: " << found;
}

INSTANTIATE_TEST_SUITE_P(
    each, planted_shop_bug,
    testing::Values(
        planted_bug{shop_bug::lost_reply, "orders of every size succeed"},
        planted_bug{shop_bug::double_charge, "no customer is charged twice"},
        planted_bug{shop_bug::double_delivery, "no order is delivered twice"},
        planted_bug{shop_bug::state_lost_on_restart, "no more is delivered than there was"},
        planted_bug{shop_bug::unpaid_delivery, "no order is delivered unpaid"},
        planted_bug{shop_bug::leaked_reservation, "the stock is sold before orders are rejected"},
        planted_bug{shop_bug::oversold, "no more is delivered than there was"},
        planted_bug{shop_bug::late_charge, "no order is charged after its deadline"},
        planted_bug{shop_bug::mixed_up_orders, "a receipt belongs to its order"},
        planted_bug{shop_bug::crash_on_large_order, "orders of every size succeed"}));

TEST(simulation_kit, gives_the_same_run_for_the_same_seed) {
  std::set<std::uint64_t> hashes;
  for (int run = 0; run < 200; ++run) {
    hashes.insert(play_shop(shop_bug::none, {.seed = 7, .max_time = 1s}).hash);
  }
  EXPECT_EQ(hashes.size(), 1U);
  EXPECT_FALSE(hashes.contains(play_shop(shop_bug::none, {.seed = 8, .max_time = 1s}).hash));
}

simulation_report play_echo(const std::string& fault, const std::string& settings) {
  simulation world({.seed = 5});
  const auto echo =
      world.node("a").add_function("echo", [](const int& value) { return value; }, {.workers = 2});
  world.inject(fault, settings);
  world.load(echo, {.rate = 500, .request = [](rng& random) { return random.between(1, 9); }});
  return world.run(5s);
}

TEST(simulation_kit, answers_every_request_once_under_each_fault) {
  for (const auto& [fault, settings] : std::initializer_list<std::pair<std::string, std::string>>{
           {"crash", "how: kill, every: 50ms, target: '*/workers/*'"},
           {"hang", "every: 1s, lasts: 300ms, target: '*/workers/*'"},
           {"loss", "share: 2%"},
           {"duplication", "share: 5%"},
           {"reordering", ""},
           {"latency", "share: 20%"},
           {"pause", "every: 2s, lasts: 500ms"},
           {"node_crash", "every: 2s, down: 500ms"},
           {"clock_jump", "every: 1s"}}) {
    const auto report = play_echo(fault, settings);
    EXPECT_TRUE(report.passed()) << fault << '\n' << report;
    EXPECT_GT(report.faults.at(fault), 0U) << fault;
    EXPECT_GT(report.requests, 2000U);
  }
}

TEST(simulation_kit, explains_a_fault_that_it_does_not_accept) {
  simulation world;
  const auto text_of = [&](const std::string& fault, const std::string& settings) {
    try {
      world.inject(fault, settings);
      return std::string("accepted");
    } catch (const std::invalid_argument& thrown) {
      return std::string(thrown.what());
    }
  };
  EXPECT_NE(text_of("crush", "").find("crash"), std::string::npos) << text_of("crush", "");
  EXPECT_NE(text_of("crash", "shares: 1%").find("share"), std::string::npos);
  EXPECT_NE(text_of("partition", "").find("no links"), std::string::npos);
  EXPECT_EQ(text_of("crash", ""), "accepted");
  EXPECT_NE(text_of("crash", "").find("name"), std::string::npos);
}

TEST(simulation_kit, does_not_pass_if_a_fault_has_no_effect) {
  const auto found = explore(3, [](const simulation_options& options) {
    simulation world(options);
    const auto echo = world.node("a").add_function("echo", [](const int& value) { return value; });
    world.inject("crash", "target: '*/ecco/workers/*'");
    world.load(echo, {.request = [](rng& random) { return random.between(1, 9); }});
    return world.run(1s);
  });
  EXPECT_FALSE(found.passed());
  EXPECT_NE(found.failure.violations.at(0).find("'crash' had no effect"), std::string::npos);
}

TEST(simulation_kit, can_affect_each_node_and_end_while_one_is_down) {
  for (int tenths = 0; tenths < 20; ++tenths) {
    simulation world({.seed = 3});
    for (const auto* name : {"a", "b"}) {
      const auto echo =
          world.node(name).add_function("echo", [](const int& value) { return value; });
      world.load(echo, {.request = [](rng& random) { return random.between(1, 9); }});
    }
    world.inject("node_crash", "every: 1s, target: 'n2/*'");
    const auto report = world.run(3s + tenths * 100ms);
    EXPECT_TRUE(report.passed()) << report;
    EXPECT_GT(report.faults.at("node_crash"), 0U);
  }
}

TEST(simulation_kit, lets_a_test_call_services_and_wait) {
  simulation world;
  const auto slow =
      world.node("a").add_function("slow", [](const int& value, call_context& context) {
        context.simulated_cost(3ms);
        return value + 1;
      });
  EXPECT_EQ(*slow.call(1, 1s), 2);
  EXPECT_EQ(slow.call(1, 2ms).error().code, errc::deadline_exceeded);
}

TEST(simulation_kit, lets_a_callback_of_a_rejected_request_call_and_wait) {
  simulation world;
  auto& node = world.node("a");
  const auto gone = node.add_function("gone", [](const int& value) { return value; });
  const auto echo = node.add_function("echo", [](const int& value) { return value; });
  node.remove("gone");
  bool was_called = false;
  gone.call(1, 1s, [&](const result<int>& rejected) {
    EXPECT_FALSE(rejected);
    const auto response = echo.call(5, duration::max());
    was_called = response && *response == 5;
  });
  EXPECT_TRUE(was_called);
}

TEST(simulation_kit, lets_time_pass_in_a_bare_worker) {
  simulation world;
  const auto slow =
      add_bare_function(world.node("a"), "slow", [](const int& value, call_context& context) {
        context.simulated_cost(3ms);
        return value;
      });
  const auto start = slow.client()->now();
  EXPECT_EQ(*slow.call(1, 1s), 1);
  EXPECT_TRUE(slow.client()->now() - start == 3ms);
}

TEST(simulation_kit, lets_requests_wait_while_a_callback_works) {
  simulation world;
  auto& node = world.node("a");
  const auto echo = node.add_function("echo", [](const int& value) { return value; });
  std::vector<time_point> starts;
  const auto slow = node.add_function(
      "slow", [&starts, echo](const int& value, call_context& context, const reply<int>& respond) {
        starts.push_back(context.now());
        context.simulated_cost(1ms);
        echo.call(value, context, [context, respond](const result<int>& response) {
          context.simulated_cost(2ms);
          respond(response);
        });
      });
  slow.call(1, 1s, [](const result<int>&) {});
  EXPECT_EQ(*slow.call(2, 1s), 2);
  ASSERT_EQ(starts.size(), 2U);
  EXPECT_TRUE(starts[1] - starts[0] == 3ms);
}

TEST(simulation_kit, lets_requests_wait_while_a_late_callback_works) {
  simulation world;
  auto& node = world.node("a");
  const auto wait = node.add_function("wait", [](const int& value, call_context& context) {
    context.simulated_cost(std::chrono::milliseconds(value));
    return value;
  });
  const auto other = node.add_function("other", [](const int& value, call_context& context) {
    context.simulated_cost(6ms);
    return value;
  });
  std::vector<time_point> starts;
  const auto slow = node.add_function(
      "slow", [&starts, wait](const int& value, call_context& context, const reply<int>& respond) {
        starts.push_back(context.now());
        wait.call(5, context, [value, context, respond](const result<int>&) {
          context.simulated_cost(2ms);
          respond(value);
        });
      });
  slow.call(1, 1s, [](const result<int>&) {});
  ASSERT_TRUE(other.call(1, 1s));  // until the callback of the first request works
  EXPECT_EQ(*slow.call(2, 1s), 2);
  ASSERT_EQ(starts.size(), 2U);
  EXPECT_TRUE(starts[1] - starts[0] == 7ms);
}

TEST(simulation_kit, answers_the_requests_of_a_worker_that_dies_while_it_hangs) {
  simulation world({.seed = 5});
  const auto echo =
      add_bare_function(world.node("a"), "echo", [](const int& value) { return value; });
  world.inject("hang", "from: 1s, target: '*/echo'");
  world.inject("crash", "how: kill, from: 2s, target: '*/echo'");
  world.load(echo, {.request = [](rng& random) { return random.between(1, 9); }});
  const auto report = world.run(3s);
  EXPECT_TRUE(report.passed()) << report;
  EXPECT_EQ(report.faults.at("hang"), 1U);
  EXPECT_EQ(report.faults.at("crash"), 1U);
}

TEST(simulation_kit, checks_rules_when_all_nodes_run_again) {
  simulation world({.seed = 3});
  const auto echo = world.node("a").add_function("echo", [](const int& value) { return value; });
  world.inject("node_crash", "from: 900ms, down: 5s");
  world.require("the service responds", [&] { return static_cast<bool>(echo.call(1, 1s)); });
  const auto report = world.run(1s);
  EXPECT_TRUE(report.passed()) << report;
  EXPECT_EQ(report.faults.at("node_crash"), 1U);
}

TEST(simulation_kit, waits_for_responses_until_the_deadline_of_the_load) {
  simulation world;
  const auto echo = world.node("a").add_function("echo", [](const int& value) { return value; });
  world.inject("loss", "share: 100%, target: '*/workers/*'");
  world.load(echo, {.rate = 10, .deadline = 2min, .request = [](rng&) { return 1; }});
  const auto report = world.run(1s);
  EXPECT_TRUE(report.passed()) << report;
  EXPECT_GT(report.errors.at("deadline_exceeded"), 0U);
}

TEST(simulation_kit, accepts_no_load_without_a_rate) {
  simulation world;
  const auto echo = world.node("a").add_function("echo", [](const int& value) { return value; });
  EXPECT_THROW(world.load(echo, {.rate = 0, .request = [](rng&) { return 1; }}),
               std::invalid_argument);
}

TEST(simulation_kit, accepts_no_faults_and_actions_while_it_runs) {
  simulation world;
  bool was_called = false;
  world.at(1ms, [&] {
    was_called = true;
    EXPECT_THROW(world.inject("loss"), std::logic_error);
    EXPECT_THROW(world.at(2ms, [] {}), std::logic_error);
  });
  EXPECT_TRUE(world.run(10ms).passed());
  EXPECT_TRUE(was_called);
}

TEST(simulation_kit, begins_a_fault_after_its_cause_or_never) {
  const auto file = testing::TempDir() + std::to_string(getpid()) + "_crash_then_latency.yaml";
  std::ofstream(file) << "time: {before: 1s, during: 1s, after: 0s}\n"
                         "faults:\n"
                         "  - {fault: crash, how: kill, target: '*/workers/*'}\n"
                         "  - {fault: latency, after: crash}\n";
  const auto play = [&](const std::set<std::string>& without_faults) {
    simulation world({.without_faults = without_faults});
    const auto echo = world.node("a").add_function("echo", [](const int& value) { return value; });
    world.load(echo, {.request = [](rng& random) { return random.between(1, 9); }});
    return world.play(file);
  };
  EXPECT_GT(play({}).faults.at("latency"), 0U);
  EXPECT_EQ(play({"crash"}).faults.at("latency"), 0U);
}

caf::behavior sum(caf::event_based_actor*, const std::shared_ptr<int>& total) {
  return {[total](int value) { return *total += value; }};
}

TEST(simulation_kit, affects_messages_between_the_actors_of_a_program) {
  simulation world({.seed = 4});
  auto& node = world.node("a");
  const auto total = add_actor(node, "total", [](actor_context& context) {
    return context.system.spawn(sum, context.heir.get<int>(0));
  });
  EXPECT_EQ(*call_actor<int>(node, total, 1s, 0), 0);
  world.inject("loss", "share: 20%, target: '*/services/total'");
  for (int i = 0; i < 1000; ++i) {
    world.at(i * 1ms, [total] { caf::anon_send(total, 1); });
  }
  int arrived = 0;
  world.require("most messages arrive", [&] {
    arrived = *call_actor<int>(node, total, 1s, 0);
    return arrived > 700 && arrived < 900;
  });
  const auto report = world.run(2s);
  EXPECT_TRUE(report.passed()) << report << arrived;
}

TEST(simulation_kit, takes_no_actor_for_a_worker_because_of_its_path) {
  simulation world;
  auto workers = world.node("a").add_group("workers");
  const auto total = add_actor(workers, "total", [](actor_context& context) {
    return context.system.spawn(sum, context.heir.get<int>(0));
  });
  for (int i = 1; i <= 3; ++i) {
    const auto response = call_actor<int>(workers, total, 1s, 1);
    ASSERT_TRUE(response) << response.error().text;
    EXPECT_EQ(*response, i);
  }
}

int run_main(std::vector<const char*> arguments) {
  arguments.insert(arguments.begin(), "shop-chaos");
  return chaos_main(static_cast<int>(arguments.size()), arguments.data(), [](simulation& world) {
    const auto echo = world.node("a").add_function("echo", [](const int& value) { return value; });
    world.load(echo, {.request = [](rng& random) { return random.between(1, 9); }});
  });
}

TEST(chaos_main, plays_scenario_files_and_random_faults_with_the_services_of_a_program) {
  testing::internal::CaptureStdout();
  EXPECT_EQ(run_main({"simulate", source_path("chaos/scenarios/one_worker_crash.yaml").c_str()}),
            0);
  EXPECT_EQ(run_main({"swarm", "--seeds", "20"}), 0);
  EXPECT_EQ(run_main({"explain", "crash"}), 0);
  const auto text = testing::internal::GetCapturedStdout();
  EXPECT_NE(text.find("passed: seed 1"), std::string::npos) << text;
  EXPECT_NE(text.find("20 seeds passed"), std::string::npos) << text;
  EXPECT_NE(text.find("crash: Actors die"), std::string::npos) << text;
}

TEST(chaos_main, explains_wrong_usage) {
  testing::internal::CaptureStderr();
  EXPECT_EQ(run_main({"explain", "crush"}), 2);
  EXPECT_EQ(run_main({"simulate", source_path("chaos/scenarios/one_worker_crash.yaml").c_str(),
                      "--seed", "-1"}),
            2);
  EXPECT_EQ(run_main({"simulate", source_path("README.md").c_str()}), 2);
  EXPECT_NE(testing::internal::GetCapturedStderr().find("crush"), std::string::npos);
}

TEST(simulation_kit, a_call_without_a_callback_takes_no_longer_than_its_response) {
  simulation world;
  const auto echo = world.node("a").add_function("echo", [](const int& number) { return number; });
  const auto begin = echo.client()->now();
  ASSERT_TRUE(echo.call(7, 1s));
  EXPECT_EQ(echo.client()->now(), begin);
}

TEST(simulation_kit, a_group_takes_members_at_once_although_its_parent_pauses_for_a_restart) {
  simulation world;
  auto parent = world.node("a").add_group("parent", {.strategy = group_strategy::one_for_all});
  const auto echo = [](const int& number) { return number; };
  const auto cannot_start = [&](worker_context&) -> std::remove_const_t<decltype(echo)> {
    throw std::runtime_error("this worker cannot start");
  };
  EXPECT_THROW(
      static_cast<void>(parent.add_service(detail::bare_worker("broken", cannot_start, {}))),
      std::runtime_error);
  auto inner = parent.add_group("inner");
  EXPECT_TRUE(inner.add_function("echo", echo).call(7, 1s));
}

}  // namespace
}  // namespace troupe::test
