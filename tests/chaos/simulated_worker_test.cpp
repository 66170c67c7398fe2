#include <troupe/simulation.hpp>

#include <gtest/gtest.h>

#include "chaos/kit/service_world.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

/// A request is its cost in milliseconds. With a negative one, the handler throws after that work.
class a_simulated_worker : public testing::Test {
 protected:
  void add(const service_options& options = {}) {
    const auto work = [](const int& cost, call_context& context) {
      if (cost != 0) context.simulated_cost(std::abs(cost) * 1ms);
      if (cost < 0) throw std::runtime_error("a defect");
      return cost;
    };
    service_ = world_.node("a").add_function("work", work, options);
    begin_ = now();
  }

  void call_at(duration time, int cost, duration deadline = 1min) {
    world_.at(time, [this, cost, deadline] {
      service_.call(cost, deadline, [this](const result<int>& response) {
        responses_ += concat({responses_.empty() ? "" : ", ",
                              response ? "ok" : to_string(response.error().code), " at ",
                              std::to_string((now() - begin_) / 1ms)});
      });
    });
  }

  std::string play() {
    report_ = world_.run(20s);
    EXPECT_TRUE(report_.passed()) << report_;
    return responses_;
  }

  time_point now() { return detail::world_of(world_).clock().now(); }

  std::string responses_;
  simulation world_;
  service<int, int> service_;
  time_point begin_;
  simulation_report report_;
};

TEST_F(a_simulated_worker, takes_calls_without_messages_as_in_production) {
  add();
  for (int call = 0; call < 1000; ++call) call_at(call * 10ms, 1);
  play();
  EXPECT_LT(report_.events, 3500U);  // As messages, each call needs five events.
}

TEST_F(a_simulated_worker, delays_its_first_cost_also_after_many_calls_without_one) {
  add();
  for (int call = 0; call < 100; ++call) ASSERT_TRUE(service_.call(0, 1s));
  call_at(0ms, 30);
  call_at(10ms, 0);
  call_at(20ms, 5);
  EXPECT_EQ(play(), "ok at 30, ok at 30, ok at 35");
}

TEST_F(a_simulated_worker, stays_busy_after_its_caller_has_given_up) {
  add();
  call_at(0ms, 500, 100ms);
  call_at(200ms, 0);
  EXPECT_EQ(play(), "deadline_exceeded at 100, ok at 500");
}

TEST_F(a_simulated_worker, is_late_if_its_work_ends_at_the_deadline) {
  add();
  call_at(0s, 100, 100ms + 1ns);
  call_at(1s, 100, 100ms);
  EXPECT_EQ(play(), "ok at 100, deadline_exceeded at 1100");
}

TEST_F(a_simulated_worker, throws_only_after_the_work_before_that) {
  add({.retries = {.attempts = 1}});
  call_at(0ms, -40);
  EXPECT_TRUE(play().ends_with(" at 40")) << responses_;
  EXPECT_EQ(report_.restarts, 1U);
}

TEST_F(a_simulated_worker, with_its_own_thread_is_replaced_at_hang_time_after_the_deadline) {
  add({.blocking = true});
  call_at(0ms, 3'600'000, 1s);
  call_at(2s, 0);
  EXPECT_EQ(play(), "deadline_exceeded at 1000, ok at 5000");
  EXPECT_EQ(report_.restarts, 1U);
}

TEST_F(a_simulated_worker, in_a_process_is_killed_after_max_run_time) {
  add({.idempotent = true, .isolated = true, .isolation = {.max_run_time = 700ms}});
  call_at(0s, 700);
  call_at(1s, 701);
  EXPECT_TRUE(play().starts_with("ok at 700, poisoned at 24")) << responses_;
  EXPECT_EQ(report_.restarts, 2U);
}

TEST_F(a_simulated_worker, in_a_process_has_the_deadline_of_its_service_despite_a_shorter_one) {
  add({.deadline = 3s, .isolated = true});
  call_at(0s, 7000, 100ms);
  call_at(10s, 7001, 100ms);
  EXPECT_EQ(play(), "deadline_exceeded at 100, deadline_exceeded at 10100");
  EXPECT_EQ(report_.restarts, 1U);
}

TEST_F(a_simulated_worker, does_not_respond_if_its_node_crashes_during_the_work) {
  add();
  world_.inject("node_crash", "from: 1s, down: 1s");
  call_at(0s, 10'000);
  call_at(3s, 0);
  EXPECT_EQ(play(), "unavailable at 1000, ok at 3000");
}

TEST_F(a_simulated_worker, that_is_sick_fails_until_it_is_replaced) {
  add();
  world_.inject("sick_worker");
  world_.inject("crash", "how: kill, target: '*/workers/*', from: 2s");
  call_at(1s, 0);
  call_at(3s, 0);
  EXPECT_EQ(play(), "internal at 1000, ok at 3000");
}

TEST_F(a_simulated_worker, that_is_slow_recovers_when_the_fault_ends) {
  add();
  world_.inject("sick_worker", "delay: 300ms, lasts: 2s");
  call_at(1s, 10);
  call_at(3s, 10);
  EXPECT_EQ(play(), "ok at 1310, ok at 3010");
}

}  // namespace
}  // namespace troupe::test
