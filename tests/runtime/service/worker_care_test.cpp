// What keeps callers, signals and stops from harming workers, and how a node shows that it has lost them.

#include <troupe/blocking_pool.hpp>
#include <troupe/node.hpp>
#include <troupe/process.hpp>
#include <troupe/support/awaited_value.hpp>

#include <gtest/gtest.h>

#include <array>
#include <csignal>
#include <future>

#include "runtime/isolation/child_watch.hpp"
#include "runtime/node/node_core.hpp"
#include "tests/runtime/service/quiet_node.hpp"

std::string shop_program();

namespace troupe::test::care {
namespace {

using namespace std::chrono_literals;

TEST(child_watch, a_caller_can_lengthen_the_time_of_its_service_but_not_shorten_it) {
  const time_point start{1s};
  for (const auto& [deadline, end] : {std::pair<duration, duration>{1ms, 14s}, {11s, 15s}}) {
    isolation::child_watch watch({.hang_time = 4s, .default_deadline = 10s});
    const isolation::child_watch::sample running{.status = {7, 7, 1},
                                                 .running_deadline = start + deadline};
    EXPECT_FALSE(watch.check(running, start));
    EXPECT_FALSE(watch.check(running, start + end - 1ns));
    EXPECT_TRUE(watch.check(running, start + end));
  }
}

TEST(an_isolated_worker, outlives_sigterm_but_its_fork_does_not) {
  node running(quiet());
  const auto shop = add_process<std::string, std::string>(running, "shop", {shop_program()},
                                                          {.isolation = {.spares = 0}});
  const result<std::string> signal = shop.call("sigterm", long_time);
  ASSERT_TRUE(signal) << signal.error().text;
#ifdef __SANITIZE_THREAD__
  GTEST_SKIP() << "ThreadSanitizer runs no signal handler in the fork";
#else
  EXPECT_EQ(*signal, std::to_string(SIGTERM));
#endif
}

TEST(an_isolated_worker, gets_a_further_call_while_its_coroutine_waits) {
  node running(quiet());
  running.add_function(
      "stock", [held = std::vector<troupe::reply<std::string>>()](
                   const std::string& item, const troupe::reply<std::string>& respond) mutable {
        held.push_back(respond);
        if (held.size() != 2) return;
        for (const troupe::reply<std::string>& waiting : held) waiting(item);
      });
  const auto patient = add_process<std::string, std::string>(
      running.add_group("inner"), "patient", {shop_program()}, {.isolation = {.spares = 0}});
  patient.call("tea", long_time, [](const result<std::string>&) {});
  EXPECT_TRUE(patient.call("milk", long_time));
}

TEST(a_reload, adds_and_removes_processes_and_fails_no_call) {
  options settings = quiet();
  node running(settings);
  const auto shop = add_process<std::string, std::string>(
      running, "shop", {shop_program()}, {.retries = {.attempts = 1}, .isolation = {.spares = 0}});
  for (const std::string count : {"2", "1"}) {
    settings.services = {{"shop", "workers", count}};
    ASSERT_EQ(running.reload(settings)->changed.size(), 1U);
    const std::string series = "troupe_router_workers{router=\"services/shop\"} " + count;
    const time_point end = std::chrono::steady_clock::now() + 3 * long_time;
    while (running.metrics_text().find(series) == std::string::npos) {
      ASSERT_TRUE(shop.call("pid", long_time));
      ASSERT_LT(std::chrono::steady_clock::now(), end);
    }
  }
  settings.services = {{"shop", "workers", "0", "shop.yaml:3"}};
  EXPECT_TRUE(
      running.reload(settings).error().text.starts_with("shop.yaml:3: services.shop.workers: "));
  EXPECT_TRUE(shop.call("pid", long_time));
}

TEST(a_reload, gives_no_call_to_a_thread_that_is_still_in_its_constructor) {
  awaited_value<bool> has_begun;
  awaited_value<bool> may_end;
  std::array<std::promise<bool>, 8> outcomes;
  const time_point end = std::chrono::steady_clock::now() + 3 * long_time;
  options settings = quiet();
  node running(settings);
  const auto make = [&](worker_context& context) {
    if (context.path.ends_with("2")) {
      has_begun.set(true);
      static_cast<void>(may_end.wait_until(end));
    }
    return [](const int& value) { return value; };
  };
  const auto slow = running.add_workers("slow", make, {.blocking = true});
  settings.services = {{"slow", "workers", "2"}};
  ASSERT_TRUE(running.reload(settings));
  ASSERT_TRUE(has_begun.wait_until(end));
  for (std::promise<bool>& outcome : outcomes)
    slow.call(1, long_time,
              [&](const result<int>& response) { outcome.set_value(static_cast<bool>(response)); });
  for (std::promise<bool>& outcome : outcomes) EXPECT_TRUE(outcome.get_future().get());
  may_end.set(true);
}

TEST(a_drain, waits_for_the_run_of_a_periodic_task_and_not_for_later_ones) {
  options settings;
  settings.log.level = "off";
  const awaited_value<bool> never;
  awaited_value<bool> has_begun;
  std::atomic<bool> has_finished = false;
  node running(settings);
  const auto echo = running.add_function("echo", [](const int& value) { return value; });
  const blocking_pool pool(running, "pool", 1);
  running.every(1ms, "task", [&, runs = 0]() mutable {
    if (++runs > 1) return;
    has_begun.set(true);
    while (echo.call(1, long_time)) {  // until the stop has begun
    }
    std::ignore = never.wait_until(std::chrono::steady_clock::now() + 200ms);
    pool.run<bool>(
        long_time, [] { return true; },
        [&](const result<bool>& outcome) { has_finished = static_cast<bool>(outcome); });
  });
  ASSERT_TRUE(has_begun.wait_until(std::chrono::steady_clock::now() + long_time));
  running.stop();
  EXPECT_TRUE(has_finished);
}

TEST(a_drain, lets_a_call_run_until_its_deadline_by_default) {
  options settings;
  settings.log.level = "off";
  std::promise<errc> outcome;
  node running(settings);
  const auto mute = running.add_function(
      "mute",
      [held = std::vector<troupe::reply<int>>()](
          const int&, const troupe::reply<int>& respond) mutable { held.push_back(respond); });
  mute.call(1, 300ms,
            [&](const result<int>& response) { outcome.set_value(response.error().code); });
  running.stop();
  EXPECT_EQ(outcome.get_future().get(), errc::deadline_exceeded);
}

}  // namespace
}  // namespace troupe::test::care
