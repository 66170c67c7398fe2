// What is written in the options of a service holds, and an option that does not apply to it is an error.

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>
#include <troupe/actors.hpp>
#include <troupe/cluster.hpp>
#include <troupe/cluster_simulation.hpp>
#include <troupe/error.hpp>
#include <troupe/group.hpp>
#include <troupe/keyed.hpp>
#include <troupe/on_demand.hpp>
#include <troupe/options.hpp>
#include <troupe/request_batch.hpp>
#include <troupe/service_options.hpp>
#include <troupe/simulation.hpp>
#include <troupe/task.hpp>
#include <troupe/worker.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "tests/support/bare_function.hpp"

namespace troupe::written_options_tests {
namespace {

using namespace std::chrono_literals;
using number = google::protobuf::Int32Value;

struct unsaved_echo {
  result<number> operator()(const number& request) const {
    if (request.value() < 0) return error{errc::internal, "broken"};
    return request;
  }
};

struct saved_echo : unsaved_echo {
  [[nodiscard]] static number save() { return {}; }
  static void restore(const number& /*saved*/) {}
};

/// The option that the error names, or "none".
std::string rejected_option(const std::function<void()>& add) {
  try {
    add();
  } catch (const std::invalid_argument& thrown) {
    const std::string text = thrown.what();
    const std::string problem = text.substr(text.find("': ") + 3);
    return problem.substr(0, problem.find_first_of(": "));
  }
  return "none";
}

simulation_options with_keys(std::vector<service_setting> keys) {
  simulation_options chosen;
  chosen.settings.services = std::move(keys);
  return chosen;
}

std::string rejected_of_service(const service_options& chosen,
                                std::vector<service_setting> keys = {}) {
  simulation world(with_keys(std::move(keys)));
  return rejected_option([&] { world.node("n1").add<unsaved_echo>("a", chosen); });
}

TEST(an_option_of_a_service, is_rejected_if_it_would_have_no_effect) {
  const std::vector<std::pair<std::string, service_options>> cases{
      {"concurrent", {.blocking = true, .concurrent = 2}},
      {"none", {.blocking = true, .concurrent = 1}},
      {"thread", {.thread = worker_thread::borrowed}},
      {"isolation", {.isolation = {.max_run_time = 1s}}},
      {"retries.hedge_ratio", {.idempotent = true, .retries = {.hedge_ratio = 0.1}}},
      {"retries.hedge_ratio", {.blocking = true, .retries = {.hedge_ratio = 0.1}}},
      {"none", {.blocking = true, .idempotent = true, .retries = {.hedge_ratio = 0.1}}},
      {"objective.target", {.objective = {.target = 0.9}}},
      {"breaker.slow_threshold", {.breaker = {.slow_threshold = 0.5}}},
      {"rate_limit", {.rate_limit = {.caller_burst = 5, .total = 5}}},
      {"rate_limit.total_burst", {.rate_limit = {.per_caller = 5, .total_burst = 5}}},
      {"admission", {.admission = {.max_running = 10}}},
      {"bulkhead.waiting", {.bulkhead = {.waiting = 1}}},
      {"cache.tier", {.cache = {.tier = cache_tier::redis}}},
      {"cache", {.cache = {.max_entries = 5}}},
      {"fallback.reserve", {.fallback = {.reserve = 1ms}}},
      {"batch.max_wait", {.batch = {.max_wait = 1ms}}}};
  simulation world;
  int services = 0;
  for (const auto& [option, chosen] : cases) {
    const std::string name = "a" + std::to_string(++services);
    EXPECT_EQ(rejected_option([&] { world.node("n1").add<unsaved_echo>(name, chosen); }), option)
        << name;
  }
}

TEST(an_option_of_a_service, is_rejected_also_as_a_key_and_for_batches_and_services_on_demand) {
  EXPECT_EQ(rejected_of_service({}, {{"a", "isolation.spares", "2"}}), "isolation");
  EXPECT_EQ(rejected_of_service({}, {{"a", "concurrent", "8"}, {"a", "blocking", "true"}}),
            "concurrent");
  simulation world;
  group& node = world.node("n1");
  const auto batched = [](const request_batch<number>& batch) {
    return std::vector<result<number>>(batch.size(), number());
  };
  EXPECT_EQ(rejected_option([&] {
              node.add_function("a", batched, {.concurrent = 2, .batch = {.max_size = 2}});
            }),
            "concurrent");
  EXPECT_EQ(rejected_option([&] {
              static_cast<void>(
                  add_on_demand(node, "b", unsaved_echo(), {.thread = worker_thread::borrowed}));
            }),
            "thread");
}

TEST(an_option_of_a_service, is_rejected_if_it_repeats_what_the_configuration_says_must_run_once) {
  const service_setting denial{"a", "idempotent", "false"};
  EXPECT_EQ(rejected_of_service({}, {denial, {"a", "retries.attempts", "3"}}), "idempotent");
  EXPECT_EQ(rejected_of_service({.retries = {.attempts = 2}}, {denial}), "idempotent");
  EXPECT_EQ(rejected_of_service({.retries = {.attempts = 1}}, {denial}), "none");
  EXPECT_EQ(rejected_of_service({.idempotent = true}, {denial}), "none");
  EXPECT_EQ(
      rejected_of_service({.retries = {.attempts = 2}}, {denial, {"a", "idempotent", "true"}}),
      "none");
}

TEST(an_option_of_a_service, may_stay_when_the_configuration_switches_its_feature_off) {
  EXPECT_EQ(rejected_of_service({.admission = {.enabled = true, .max_running = 10}},
                                {{"a", "admission.enabled", "false"}}),
            "none");
  EXPECT_EQ(rejected_of_service({.concurrent = 8}, {{"a", "blocking", "true"}}), "none");
}

TEST(an_option_of_a_service, is_rejected_for_the_kinds_that_cannot_have_it) {
  simulation world(with_keys({{"pipeline", "idempotent", "true"}}));
  const cluster_simulation cluster(world, 1, [](group& /*node*/, cluster_handle& /*cluster*/) {});
  group& node = world.node("n1");
  const auto of_singleton = [&](const service_options& chosen) {
    return rejected_option([&] { cluster.handle("n1").add_singleton<unsaved_echo>("a", chosen); });
  };
  EXPECT_EQ(of_singleton({.breaker = {.calls = 50}}), "breaker");
  EXPECT_EQ(of_singleton({.idempotent = true, .retries = {.hedge_ratio = 1}}),
            "retries.hedge_ratio");
  EXPECT_EQ(of_singleton({.quality = 1}), "quality");
  EXPECT_EQ(of_singleton({.start_time = 1s}), "start_time");
  EXPECT_EQ(of_singleton({.idempotent = true}), "none");
  const keyed_options repeated{.service = {.retries = {.attempts = 2}}};
  EXPECT_EQ(rejected_option([&] { node.add_keyed<unsaved_echo>("b", repeated); }), "idempotent");
  EXPECT_EQ(rejected_option([&] { node.add_keyed<saved_echo>("b", repeated); }), "none");
  EXPECT_THROW(add_bare_function(node, "pipeline", unsaved_echo()), std::invalid_argument);
}

std::uint32_t most_calls_at_once(std::optional<std::uint32_t> concurrent) {
  std::uint32_t open = 0;
  std::uint32_t most = 0;
  simulation world;
  const auto wait = [&](int request, call_context& context) -> task<int> {
    most = std::max(most, ++open);
    co_await context.sleep(100ms);
    --open;
    co_return request;
  };
  const auto waiting = world.node("n1").add_function("a", wait, {.concurrent = concurrent});
  for (int count = 0; count < 99; ++count) waiting.call(count, 1s, [](const result<int>&) {});
  EXPECT_TRUE(waiting.call(0, 1s));
  return most;
}

TEST(a_written_limit, holds_even_if_it_equals_the_default) {
  EXPECT_EQ(most_calls_at_once(64), 64U);
  EXPECT_EQ(most_calls_at_once(std::nullopt), 100U);
}

TEST(the_breaker_of_entities, spares_those_that_work_also_with_options_of_its_own) {
  simulation world;
  const auto echoes = world.node("n1").add_keyed<unsaved_echo>(
      "a", {.service = {.breaker = {.minimum_calls = 4, .open_time = 1min}}});
  number broken;
  broken.set_value(-1);
  ASSERT_TRUE(echoes.for_key("good").call(number(), 1s));
  for (int key = 0; key < 20; ++key)
    EXPECT_FALSE(echoes.for_key(std::to_string(key)).call(broken, 1s));
  EXPECT_TRUE(echoes.for_key("19").call(broken, 1s).error().text.contains("circuit breaker"));
  EXPECT_TRUE(echoes.for_key("good").call(number(), 1s));
}

}  // namespace
}  // namespace troupe::written_options_tests
