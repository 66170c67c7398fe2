#include <gtest/gtest.h>
#include <troupe/node.hpp>

#include <future>
#include <string>

#include "tests/runtime/service/quiet_node.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

struct order {
  std::string item;
  int count = 1;
};

struct pricing {
  double operator()(const order& request) const { return 2.5 * request.count; }
};

template <class Service>
auto call(const Service& service, typename Service::request_type request) {
  return service.call(std::move(request), long_time);
}

TEST(a_service, responds_to_a_blocking_call_and_to_a_callback) {
  node running(quiet());
  const auto prices = running.add<pricing>("pricing");
  EXPECT_EQ(*call(prices, {"tea", 2}), 5.0);
  std::promise<double> price;
  prices.call({"tea", 4}, long_time,
              [&](const result<double>& response) { price.set_value(*response); });
  EXPECT_EQ(price.get_future().get(), 10.0);
}

TEST(a_service, accepts_every_form_of_handler) {
  node running(quiet());
  const auto with_error = running.add_function("a", [](const int& value) -> result<int> {
    if (value < 0) return error{errc::bad_input, "negative"};
    return value;
  });
  EXPECT_EQ(*call(with_error, 3), 3);
  EXPECT_EQ(call(with_error, -3).error(), (error{errc::bad_input, "negative"}));

  int sum = 0;
  const auto without_value = running.add_function("b", [&](const int& value) { sum += value; });
  EXPECT_TRUE(call(without_value, 3));
  EXPECT_EQ(sum, 3);

  const auto with_context = running.add_function(
      "c", [](const int&, call_context& context) { return context.remaining() > 0s; });
  EXPECT_EQ(*call(with_context, 1), true);

  const auto later = running.add_function(
      "d", [](const int& value, const reply<int>& respond) { respond(value + 1); });
  EXPECT_EQ(*call(later, 1), 2);

  const auto later_with_context =
      running.add_function("e", [](const int&, call_context&, const reply<int>& respond) {
        respond(error{errc::bad_input, "never"});
      });
  EXPECT_EQ(call(later_with_context, 1).error().text, "never");
}

TEST(a_service, passes_the_deadline_and_the_ids_of_a_request_to_nested_calls) {
  node running(quiet());
  struct seen {
    request_id id;
    trace_id trace;
    time_point deadline;
  };
  const auto stock = running.add_function("stock", [](const std::string&, call_context& context) {
    return seen{context.id(), context.trace(), context.deadline()};
  });
  const auto orders = running.add_function(
      "orders", [stock](const order& request, call_context& context, const reply<bool>& respond) {
        stock.call(request.item, context, [context, respond](const result<seen>& inner) {
          respond(context.id() != request_id{} && context.trace() != trace_id{} &&
                  inner->id == context.id() && inner->trace == context.trace() &&
                  inner->deadline == context.deadline());
        });
      });
  EXPECT_EQ(*call(orders, {"tea", 1}), true);
}

TEST(a_service, lets_blocking_workers_call_other_services_and_wait) {
  node running(quiet());
  const auto prices = running.add<pricing>("pricing");
  const auto orders = running.add_function("orders",
                                           [prices](const order& request, call_context& context) {
                                             return *prices.call(request, context) + 1;
                                           },
                                           {.blocking = true});
  EXPECT_EQ(*call(orders, {"tea", 2}), 6.0);
}

TEST(a_service, rejects_a_blocking_call_on_a_thread_that_the_actors_share) {
  node running(quiet());
  const auto prices = running.add<pricing>("pricing");
  const auto orders = running.add_function(
      "orders", [prices](const order& request) { return prices.call(request, long_time); });
  const auto response = call(orders, {"tea", 2});
  ASSERT_FALSE(response);
  EXPECT_EQ(response.error().code, errc::bad_input);
  EXPECT_NE(response.error().text.find("pass a callback"), std::string::npos);
}

TEST(a_service, appears_in_the_tree_the_metrics_the_health_and_the_breakers) {
  node running(quiet());
  const auto prices =
      running.add<pricing>("pricing", {.workers = 2, .objective = {.latency = 10ms}});
  static_cast<void>(call(prices, {"tea", 2}));
  std::vector<std::string> paths;
  for (const auto& entry : running.snapshot().entries) {
    if (entry.path.starts_with("services")) paths.push_back(entry.path);
  }
  EXPECT_EQ(paths, (std::vector<std::string>{
                       "services", "services/pricing", "services/pricing/policies",
                       "services/pricing/policies/breaker", "services/pricing/objective",
                       "services/pricing/router", "services/pricing/workers",
                       "services/pricing/workers/worker-1", "services/pricing/workers/worker-2"}));
  const auto metrics = running.metrics_text();
  EXPECT_NE(metrics.find("troupe_service_seconds_count{service=\"services/pricing\"} 1"),
            std::string::npos);
  EXPECT_NE(metrics.find("router=\"services/pricing\""), std::string::npos);
  ASSERT_EQ(running.breakers().size(), 1U);
  EXPECT_EQ(running.breakers().front().dependency, "services/pricing");
  bool has_objective = false;
  for (const auto& component : running.health_report()) {
    EXPECT_EQ(component.state, health::healthy) << component.name << ": " << component.reason;
    has_objective = has_objective || component.name == "objective services.pricing";
  }
  EXPECT_TRUE(has_objective);
}

TEST(a_service, takes_options_from_the_configuration) {
  auto settings = quiet();
  settings.services = {{"pricing", "workers", "3"}, {"other", "workers", "9"}};
  node running(settings);
  static_cast<void>(running.add<pricing>("pricing", {.workers = 1}));
  std::size_t workers = 0;
  for (const auto& entry : running.snapshot().entries) {
    if (entry.path.find("/worker-") != std::string::npos) ++workers;
  }
  EXPECT_EQ(workers, 3U);
}

}  // namespace
}  // namespace troupe::test
