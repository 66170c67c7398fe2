#include <troupe/discovery.hpp>

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <map>
#include <mutex>
#include <random>
#include <set>
#include <thread>

#include "bench/support/traffic.hpp"
#include "chaos/discovery/world/discovery_core.hpp"
#include "runtime/node/health.hpp"
#include "tests/runtime/discovery/node_requests.hpp"

namespace troupe::detail {
namespace {

using namespace std::chrono_literals;
using outcome = stage_report::outcome;

TEST(node, a_stop_returns_even_if_a_stage_ignores_it) {
  struct trap {
    std::atomic<bool> entered = false;
    std::atomic<bool> open = false;
    std::atomic<bool> left = false;
  };
  // Shared with the worker, which outlives the node.
  const auto held = std::make_shared<trap>();
  auto stubborn = [held](const worker::stage_input&, findings&, bool&) -> error {
    held->entered = true;
    while (!held->open) std::this_thread::yield();
    held->left = true;
    return {};
  };
  auto settings = quiet();
  settings.node.drain_time = 1ms;
  settings.node.stop_time = 200ms;
  settings.supervision.shutdown_time = 10ms;
  auto runtime = std::make_unique<detail::discovery_core>(
      settings, parts_with(stage_id::statistics, stubborn));
  std::promise<discovery_outcome> answer;
  runtime->discover(request_for(bench::dns_like(13, 7)),
                    [&](discovery_outcome result) { answer.set_value(std::move(result)); });
  while (!held->entered) std::this_thread::yield();
  runtime->stop();
  const auto result = answer.get_future().get();
  EXPECT_EQ(result.error().code, errc::stopping);
  runtime.reset();
  held->open = true;
  while (!held->left) std::this_thread::yield();
}

TEST(node, rejects_requests_after_a_stop_and_can_be_stopped_twice) {
  discovery_node runtime(quiet());
  EXPECT_TRUE(runtime.ready());
  runtime.stop();
  runtime.stop();
  EXPECT_FALSE(runtime.ready());
  const auto result = runtime.discover(request_for(bench::dns_like(2, 1))).wait();
  EXPECT_EQ(result.error().code, errc::stopping);
  EXPECT_TRUE(runtime.snapshot().entries.empty());
}

TEST(node, can_be_stopped_on_any_thread_while_threads_that_used_it_still_run) {
  auto running = std::make_unique<discovery_node>(quiet());
  std::promise<void> looked;
  std::promise<void> over;
  std::thread other([&] {
    EXPECT_FALSE(running->snapshot().entries.empty());
    looked.set_value();
    over.get_future().wait();
  });
  looked.get_future().wait();
  std::promise<void> stopped;
  auto end = stopped.get_future();
  std::thread stopper([&] {
    running.reset();
    stopped.set_value();
  });
  const auto ended = end.wait_for(20s);
  EXPECT_EQ(ended, std::future_status::ready);
  over.set_value();
  other.join();
  if (ended != std::future_status::ready) std::_Exit(1);  // `join` would wait forever
  stopper.join();
}

TEST(node, a_stop_under_load_always_returns_and_every_request_gets_one_answer) {
  constexpr int rounds = 20;
  for (int round = 0; round < rounds; ++round) {
    auto settings = quiet();
    settings.node.drain_time = std::chrono::milliseconds(round % 3);
    auto runtime = std::make_unique<discovery_node>(settings);
    std::atomic<int> requested = 0;
    std::atomic<int> answered = 0;
    std::atomic<bool> go_on = true;
    const auto input = bench::records(60, 100, 5);
    std::vector<std::thread> callers;
    for (int caller = 0; caller < 3; ++caller) {
      callers.emplace_back([&] {
        while (go_on) {
          std::vector<pending_answer> pending;
          for (int i = 0; i < 8; ++i) {
            ++requested;
            auto request = request_for(input);
            request.use_cache = i % 2 == 0;
            pending.push_back(runtime->discover(request));
          }
          for (const auto& answer : pending) {
            static_cast<void>(answer.wait());
            ++answered;
          }
        }
      });
    }
    while (answered < 5) std::this_thread::yield();
    runtime->stop();
    go_on = false;
    for (auto& caller : callers) caller.join();
    runtime.reset();
    ASSERT_EQ(requested, answered) << "round " << round;
  }
}

}  // namespace
}  // namespace troupe::detail
