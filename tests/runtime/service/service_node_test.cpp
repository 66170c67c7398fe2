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
                          {.blocking = true});
  EXPECT_EQ(*incarnations.call(1, long_time), 4U) << "the failed start of the third is the pause";
}

}  // namespace
}  // namespace troupe::test
