#include <gtest/gtest.h>
#include <troupe/node.hpp>

#include <atomic>
#include <future>
#include <memory>
#include <mutex>
#include <stdexcept>
#include <string>
#include <vector>

#include "tests/runtime/service/quiet_node.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

const auto identity = [](const int& value) { return value; };

template <class Exception, class Call>
std::string text_of(const Call& call) {
  try {
    call();
  } catch (const Exception& thrown) {
    return thrown.what();
  }
  return "nothing was thrown";
}

TEST(a_group, has_services_and_groups_that_can_be_removed) {
  node running(quiet());
  auto checkout = running.add_group("checkout", {.strategy = group_strategy::rest_for_one});
  const auto service = checkout.add_function("payment", identity);
  EXPECT_EQ(*service.call(1, long_time), 1);
  EXPECT_EQ(running.breakers().front().dependency, "services/checkout/payment");
  running.remove("checkout");
  EXPECT_EQ(service.call(1, long_time).error().code, errc::unavailable);
}

TEST(a_group, rejects_names_that_are_taken_or_not_allowed) {
  node running(quiet());
  static_cast<void>(running.add_function("a", identity));
  const auto add = [&](const std::string& name) {
    return text_of<std::invalid_argument>([&] { running.add_function(name, identity); });
  };
  EXPECT_EQ(add("a"), "there is already a member 'a' in services");
  for (const auto* name : {"", "a/b", "a b", "ä", "a.b"}) {
    EXPECT_NE(add(name).find("cannot be a name"), std::string::npos) << name;
  }
  EXPECT_EQ(text_of<std::invalid_argument>([&] { running.remove("b"); }),
            "there is no member 'b' in services");
}

TEST(a_group, rejects_options_that_cannot_hold) {
  node running(quiet());
  const auto add = [&](const service_options& options) {
    return text_of<std::invalid_argument>([&] { running.add_function("a", identity, options); });
  };
  EXPECT_EQ(add({.workers = 0}), "options of the service 'a': workers: 1 to 10000");
  EXPECT_NE(add({.objective = {.target = 1}}).find("objective.target"), std::string::npos);
  EXPECT_NE(add({.breaker = {.calls = 5}}).find("minimum_calls"), std::string::npos);
  EXPECT_NE(add({.retries = {.attempts = 0}}).find("attempts"), std::string::npos);
  EXPECT_EQ(*running.add_function("a", identity).call(1, long_time), 1);
}

TEST(a_group, names_the_source_of_a_setting_that_is_not_allowed) {
  auto settings = quiet();
  settings.services = {{"a", "workers", "many", "shop.yaml:12"}};
  node running(settings);
  EXPECT_EQ(text_of<std::invalid_argument>([&] { running.add_function("a", identity); }),
            "shop.yaml:12: services.a.workers: 'many' is not allowed: expected a whole number from "
            "1 to 10000");
}

struct unable {
  unable() { throw std::runtime_error("no database"); }
  int operator()(const int& value) const { return value; }
};

TEST(a_group, adds_no_service_whose_workers_cannot_be_created) {
  node running(quiet());
  EXPECT_EQ(text_of<std::runtime_error>([&] { running.add<unable>("a"); }),
            "services/a did not start: [only for operators] no database");
  EXPECT_EQ(*running.add_function("a", identity).call(1, long_time), 1);
}

TEST(a_group, calls_a_periodic_task_again_after_it_threw) {
  node running(quiet());
  std::promise<void> third_run;
  int runs = 0;
  running.every(1ms, "cleaning", [&] {
    if (++runs == 3) third_run.set_value();
    if (runs < 3) throw std::runtime_error("busy");
  });
  third_run.get_future().get();
  running.remove("cleaning");
}

TEST(a_group, delays_the_first_run_of_a_task_also_if_it_was_removed_and_added_again) {
  node running(quiet());
  for (int i = 0; i < 2; ++i) {
    std::promise<void> first_run;
    running.every(1h, "cleaning", [&] { first_run.set_value(); }, {.first_after = 1ms});
    EXPECT_EQ(first_run.get_future().wait_for(long_time), std::future_status::ready);
    running.remove("cleaning");
  }
}

TEST(a_node, writes_its_log_to_the_sink_of_the_program) {
  struct event_list final : log_sink {
    bool wants(log_level level) const noexcept override { return level >= log_level::info; }
    void write(log_level, std::string_view event, std::span<const log_field>,
               const log_context&) noexcept override {
      const std::lock_guard hold(lock);
      events.emplace_back(event);
    }
    std::mutex lock;
    std::vector<std::string> events;
  };
  const auto log = std::make_shared<event_list>();
  options settings;
  settings.log.sink = log;
  node(settings).stop();
  EXPECT_EQ(log->events, (std::vector<std::string>{"node_ready", "node_stopping", "node_stopped"}));
}

}  // namespace
}  // namespace troupe::test
