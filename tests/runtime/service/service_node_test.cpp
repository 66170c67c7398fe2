// What a node with threads adds to its services.

#include <gtest/gtest.h>
#include <troupe/module.hpp>

#include <algorithm>
#include <future>
#include <set>
#include <stdexcept>
#include <thread>

#include "runtime/service/service_module.hpp"
#include "tests/runtime/service/quiet_node.hpp"
#include "tests/support/contains.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;
using texts = std::vector<std::string>;

const auto identity = [](const int& value) { return value; };

TEST(a_node, rejects_the_settings_of_a_cluster) {
  auto settings = quiet();
  settings.cluster.listen = "127.0.0.1:7000";
  EXPECT_THROW(node{settings}, std::runtime_error);
}

TEST(a_node, rejects_the_settings_of_a_cluster_that_it_would_only_join) {
  auto settings = quiet();
  settings.cluster.join = "127.0.0.1:7000";
  EXPECT_THROW(node{settings}, std::runtime_error);
}

TEST(a_node, does_not_take_up_the_objectives_of_other_modules_in_a_reload) {
  node running(quiet());
  EXPECT_EQ(running.reload(quiet())->changed, texts{});
  EXPECT_EQ(running.objectives().size(), 2U);
}

TEST(a_node, knows_a_breaker_only_by_its_whole_path) {
  node running(quiet());
  static_cast<void>(running.add_group("shop").add_function("a", identity));
  static_cast<void>(running.add_function("a", identity));
  static_cast<void>(running.add_function("off", identity, {.breaker = {.enabled = false}}));
  for (const auto* name :
       {"", "a", "shop/a", "services/shop", "services/A", "services/a/router", "services/off"}) {
    EXPECT_TRUE(running.order_breaker(name, breaker_order::force_open)) << name;
  }
  EXPECT_FALSE(running.order_breaker("services/shop/a", breaker_order::force_closed));
  texts states;
  for (const auto& [name, status] : running.breakers()) {
    states.push_back(name + " " + std::string(to_string(status.view.state)));
  }
  EXPECT_EQ(states, (texts{"services/a closed", "services/shop/a forced_closed"}));
}

TEST(a_node, runs_all_health_checks_for_each_report_and_takes_each_error_for_unhealthy) {
  node running(quiet());
  error problem;
  running.add_health_check("own", [&]() -> error {
    if (problem) throw 7;
    return {};
  });
  running.add_health_check("own", [&] { return problem; });
  for (int number = static_cast<int>(errc::internal); number >= 0; --number) {
    problem.code = static_cast<errc>(number);
    std::vector<health> states;
    for (const auto& component : running.health_report()) {
      if (component.name == "own") states.push_back(component.state);
    }
    EXPECT_EQ(states, std::vector(2, problem ? health::unhealthy : health::healthy)) << number;
  }
}

TEST(a_node, lets_tasks_and_blocking_workers_wait_also_in_their_constructors) {
  std::promise<result<int>> in_task;
  node running(quiet());
  const auto inner = running.add_function("inner", identity);
  const auto make_worker = [inner](worker_context&) {
    return [inner, first = inner.call(1, long_time)](const int& value) {
      return first ? inner.call(value, long_time) : first;
    };
  };
  EXPECT_TRUE(running.add_workers("routed", make_worker, {.blocking = true}).call(2, long_time));
  const service<int, int> bare(
      running.add_service(detail::bare_worker("bare", make_worker, {.blocking = true})));
  EXPECT_TRUE(bare.call(2, long_time));
  running.every(1h, "task", [&in_task, inner] { in_task.set_value(inner.call(3, long_time)); },
                {.first_after = 1ns});
  EXPECT_TRUE(in_task.get_future().get());
}

TEST(a_node, is_ready_and_live_until_it_is_stopped) {
  node running(quiet());
  EXPECT_TRUE(running.ready());
  EXPECT_TRUE(running.live());
  running.stop();
  EXPECT_FALSE(running.ready());
}

TEST(a_node, keeps_only_those_built_in_objectives_that_are_general_or_changed) {
  options settings;
  auto& changed = *std::ranges::find_if(settings.objectives, [](const objective& built_in) {
    return built_in.name != "restarts" && built_in.name != "memory";
  });
  changed.target /= 2;
  std::set<std::string> names;
  for (const auto& kept : detail::with_served_objectives(settings, false).objectives) {
    names.insert(kept.name);
  }
  EXPECT_EQ(names, (std::set<std::string>{"restarts", "memory", changed.name}));
  EXPECT_EQ(detail::with_served_objectives(settings, true).objectives, settings.objectives);
}

TEST(a_node, keeps_all_built_in_objectives_over_a_reload_if_one_module_serves_them) {
  struct idle_module final : node_module {
    explicit idle_module(const module_context&) {}
    module_children children() override { return {}; }
  };
  auto serving = module_of<idle_module>();
  serving.serves_built_in_objectives = true;
  node running(quiet(), {module_of<idle_module>(), serving});
  EXPECT_EQ(running.objectives().size(), built_in_objectives().size());
  EXPECT_EQ(running.reload(quiet())->changed, texts{});
}

TEST(a_node, gives_an_order_only_to_the_breaker_that_it_names) {
  node running(quiet());
  for (const auto* name : {"a", "b"}) static_cast<void>(running.add_function(name, identity));
  EXPECT_FALSE(running.order_breaker("services/a", breaker_order::force_open));
  texts states;
  for (const auto& [name, status] : running.breakers()) {
    states.push_back(name + " " + std::string(to_string(status.view.state)));
  }
  EXPECT_EQ(states, (texts{"services/a forced_open", "services/b closed"}));
}

TEST(a_node, does_not_take_the_beginning_of_a_name_for_the_name_of_a_breaker) {
  node running(quiet());
  static_cast<void>(running.add_function("payroll", identity));
  EXPECT_TRUE(running.order_breaker("services/pay", breaker_order::force_open));
  EXPECT_EQ(running.breakers().at(0).status.view.state, breaker_state::closed);
}

TEST(a_node, is_unhealthy_in_a_component_whose_check_throws) {
  node running(quiet());
  running.add_health_check("queue", []() -> error { throw std::runtime_error("oops"); });
  const auto report = running.health_report();
  const auto queue = std::ranges::find(report, "queue", &component_health::name);
  ASSERT_NE(queue, report.end());
  EXPECT_EQ(queue->state, health::unhealthy);
}

TEST(a_node, publishes_each_kind_of_metric_of_the_program_with_its_help_and_labels) {
  node running(quiet());
  const node::labels labels{{"shop", "a"}};
  running.counter("sold", "Help for sold.", labels)(1);
  running.gauge("stock", "Help for stock.", labels)(2);
  running.histogram("size", "Help for size.", {5}, labels)(3);
  running.summary("price", "Help for price.", {0.5}, labels)(4);
  const auto page = running.metrics_text();
  for (const auto* lines :
       {"Help for sold.\n# TYPE sold counter\nsold{shop=\"a\"} 1\n",
        "Help for stock.\n# TYPE stock gauge\nstock{shop=\"a\"} 2\n",
        "Help for size.\n# TYPE size histogram\n", "size_bucket{shop=\"a\",le=\"5\"} 1\n",
        "Help for price.\n# TYPE price summary\n", "price{shop=\"a\",quantile=\"0.5\"} 4\n"}) {
    EXPECT_TRUE(contains(page, lines)) << lines;
  }
}

TEST(a_node, lets_an_accepted_request_make_nested_calls_until_it_has_drained) {
  auto settings = quiet();
  settings.node.drain_time = long_time;
  node running(settings);
  const auto inner = running.add_function("inner", identity);
  const auto outer =
      running.add_function("outer",
                           [&](const int& value, call_context& context) {
                             while (running.ready()) std::this_thread::yield();
                             EXPECT_EQ(inner.call(value, long_time).error().code, errc::stopping);
                             return inner.call(value, context);
                           },
                           {.blocking = true});
  std::promise<result<int>> response;
  outer.call(7, long_time, [&](result<int> value) { response.set_value(std::move(value)); });
  running.stop();
  EXPECT_EQ(*response.get_future().get(), 7);
}

TEST(a_blocking_service, fails_one_start_after_a_worker_could_not_be_created_on_its_thread) {
  node running(quiet());
  const auto incarnations =
      running.add_workers("a",
                          [](worker_context& context) {
                            if (context.incarnation == 2) throw std::runtime_error("no database");
                            return [incarnation = context.incarnation](const int&) {
                              if (incarnation == 1) throw std::runtime_error("bug");
                              return incarnation;
                            };
                          },
                          {.blocking = true, .idempotent = true});
  EXPECT_EQ(*incarnations.call(1, long_time), 4U) << "the failed start of the third is the pause";
}

}  // namespace
}  // namespace troupe::test
