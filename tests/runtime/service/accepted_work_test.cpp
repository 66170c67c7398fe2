// Limits refuse new work, and let accepted work finish.

#include "tests/runtime/service/virtual_node.hpp"

namespace troupe::test::accepted_work {
namespace {

using namespace std::chrono_literals;

class a_limited_service : public virtual_node {
 protected:
  /// Counts down to 0 by way of a second service. It fails at 100, and a negative number never arrives.
  void add_countdown(const service_options& options) {
    relay_ = services_.add_function(
        "relay",
        [this](const int& value) -> task<int> { co_return co_await countdown_.call(value); },
        {.waiting_limit = 100'000});
    const auto count_down = [this](const int& value) -> task<int> {
      if (value == 100) co_return error{errc::internal, "broken"};
      if (value == 0) co_return 0;
      co_return co_await (value < 0 ? countdown_ : relay_).call(value - 1);
    };
    countdown_ = services_.add_function("countdown", count_down, options);
    settle();
  }
  /// Sleeps for so many milliseconds, and throws at a negative number.
  int_service add_sleeper(const service_options& options = {}) {
    return services_.add_function(
        "sleeper",
        [this, life = life_](const int& value, call_context& context) -> task<int> {
          const std::shared_ptr<int> running = life.lock();
          if (value < 0) throw std::runtime_error("negative");
          handled_.push_back(value);
          co_await context.sleep(value * 1ms);
          co_return value;
        },
        options);
  }
  void pass(duration time) {
    const time_point end = now() + time;
    while (host_->advance(end)) {
    }
  }
  /// Sends the requests together, and returns how many have succeeded after `time`.
  int burst(const int_service& target, int count, int value, duration time) {
    const auto good = std::make_shared<int>(0);
    while (count-- > 0)
      target.call(value, 1min, [good](const result<int>& response) { *good += response ? 1 : 0; });
    pass(time);
    return *good;
  }
  void fail_in_background(bool is_repeated) {
    for (int count = 0; count < 50; ++count) {
      countdown_.client()->send(
          {.content = detail::to_any(100),
           .deadline = now() + 1s,
           .origin = {.source = detail::call_origin::kind::timer, .is_repeated = is_repeated}},
          [this](const detail::any_result& response) { last_code_ = response.error().code; });
      settle();
    }
  }

  int_service countdown_;
  int_service relay_;
  errc last_code_ = errc::none;
  std::shared_ptr<int> alive_ = std::make_shared<int>();
  std::weak_ptr<int> life_ = alive_;
};

TEST_F(a_limited_service, runs_nested_calls_on_the_slot_of_their_request) {
  add_countdown({.concurrent = 1, .waiting_limit = 9});
  EXPECT_EQ(burst(countdown_, 11, 3, 1s), 10);
}

TEST_F(a_limited_service, finishes_a_kept_reply_that_awaits_a_call_when_a_send_throws) {
  const int_service front = services_.add_function(
      "front", [sleeper = add_sleeper()](const int& value, call_context& context,
                                         const troupe::reply<int>& respond) {
        if (value < 0) throw std::runtime_error("negative");
        sleeper.call(value, context, [respond](const result<int>& response) { respond(response); });
      });
  const auto response = send(front, 50);
  EXPECT_FALSE(front.send(-1));
  pass(1s);
  EXPECT_EQ(*response, "50");
  EXPECT_EQ(handled_, std::vector{50});
}

TEST_F(a_limited_service, tries_a_kept_reply_again_that_outlasts_the_calls_of_a_failed_worker) {
  const auto keep = [this, sleeper = add_sleeper()](const int& value, call_context& context,
                                                    const troupe::reply<int>& respond) {
    if (value < 0) throw std::runtime_error("negative");
    held_.push_back(respond);
    sleeper.call(value, context, [](const result<int>&) {});
  };
  const int_service front = services_.add_function("front", keep, {.idempotent = true});
  const auto response = send(front, 55);
  EXPECT_FALSE(front.send(-1));
  pass(59ms);
  EXPECT_EQ(held_.size(), 1U);
  pass(11ms);
  EXPECT_EQ(held_.size(), 2U);
}

TEST_F(a_limited_service, tries_another_kept_reply_again_at_once_when_a_send_throws) {
  const int_service room = add_holding("room", {.retries = {.attempts = 3}});
  const auto response = send(room, 1);
  EXPECT_FALSE(room.send(-1));
  pass(100ms);
  EXPECT_GT(std::ranges::count(handled_, 1), 1);
}

TEST_F(a_limited_service, restarts_at_once_when_a_send_throws_and_its_workers_cannot_overlap) {
  auto forward = [sleeper = add_sleeper()](const int& value, call_context& context,
                                           const troupe::reply<int>& respond) {
    if (value < 0) throw std::runtime_error("negative");
    sleeper.call(value, context, [respond](const result<int>& response) { respond(response); });
  };
  const int_service front = services_.add_workers("front", [&](worker_context& context) {
    static_cast<void>(context.heir.get<int>(0));
    return forward;
  });
  send(front, 3000);
  EXPECT_FALSE(front.send(-1));
  pass(100ms);
  const auto response = send(front, 1);
  pass(500ms);
  EXPECT_EQ(*response, "1");
}

TEST_F(a_limited_service, tries_a_kept_reply_again_when_a_call_to_its_own_service_throws) {
  const auto handle = [this](const int& value, call_context& context,
                             const troupe::reply<int>& respond) {
    handled_.push_back(value);
    if (value < 0) throw std::runtime_error("negative");
    if (value == 1) return held_.push_back(respond);
    relay_.call(-1, context, [respond](const result<int>&) { respond(2); });
  };
  relay_ = services_.add_function("room", handle, {.retries = {.attempts = 3}});
  send(relay_, 1);
  const auto outer = send(relay_, 2);
  pass(1s);
  EXPECT_EQ(*outer, "2");
  EXPECT_EQ(std::ranges::count(handled_, 2), 1);
  EXPECT_GT(std::ranges::count(handled_, 1), 1);
}

TEST_F(a_limited_service, runs_nested_calls_on_the_probe_of_their_request) {
  add_countdown({.breaker = {.probes = 1}});
  burst(countdown_, 30, 100, 1ms);
  EXPECT_TRUE(send(countdown_, 0)->starts_with("unavailable"));
  pass(2s);
  EXPECT_EQ(*send(countdown_, 3), "0");
  EXPECT_EQ(burst(countdown_, 10, 3, 1ms), 10);
}

TEST_F(a_limited_service, ends_an_endless_recursion_with_an_error) {
  add_countdown({});
  EXPECT_TRUE(send(countdown_, -1)->ends_with("end the recursion, or raise waiting_limit"));
  EXPECT_EQ(*send(countdown_, 2), "0");
}

TEST_F(a_limited_service, counts_suspended_requests_against_its_waiting_limit) {
  const int_service room = add_holding("room", {.waiting_limit = 100});
  burst(room, 164, 1, 1ms);
  EXPECT_EQ(held_.size(), 164U);
  EXPECT_TRUE(send(room, 1)->starts_with("overloaded"));
}

TEST_F(a_limited_service, keeps_a_concurrent_that_equals_the_default) {
  burst(add_holding("room", {.concurrent = 64}), 100, 1, 1s);
  EXPECT_EQ(held_.size(), 64U);
}

TEST_F(a_limited_service, paces_a_burst_that_would_overflow_the_service_that_it_calls) {
  const auto nap = [](const int& value, call_context& context) -> task<int> {
    co_await context.sleep(1ms);
    co_return value;
  };
  relay_ = services_.add_function("narrow", nap, {.concurrent = 10, .waiting_limit = 1100});
  const auto forward = [this](const int& value) -> task<int> {
    co_return co_await relay_.call(value);
  };
  EXPECT_EQ(burst(services_.add_function("wide", forward), 2000, 1, 1s), 2000);
}

TEST_F(a_limited_service, keeps_the_order_of_calls_across_a_retry) {
  const int_service log = services_.add_function("log",
                                                 [this](const int& value) {
                                                   handled_.push_back(value);
                                                   if (handled_.size() == 2)
                                                     throw std::runtime_error("once");
                                                   return value;
                                                 },
                                                 {.idempotent = true});
  for (const int value : {1, 2, 3, 4})
    log.call(value, 1s, [](const result<int>& response) { EXPECT_TRUE(response); });
  settle();
  EXPECT_EQ(handled_, (std::vector{1, 2, 2, 3, 4})) << "without any time passing";
}

TEST_F(a_limited_service, goes_on_while_a_worker_that_has_thrown_finishes_its_requests) {
  const int_service sleeper = add_sleeper();
  const auto report = send(sleeper, 9000);
  send(sleeper, -1);
  EXPECT_EQ(burst(sleeper, 1, 5, 100ms), 1);
  pass(9s);
  EXPECT_EQ(*report, "9000");
  EXPECT_EQ(handled_, (std::vector{9000, 5}));
}

TEST_F(a_limited_service, counts_the_requests_of_a_replaced_worker_against_concurrent) {
  const int_service sleeper = add_sleeper({.concurrent = 2});
  send(sleeper, 500);
  send(sleeper, -1);
  burst(sleeper, 3, 9000, 100ms);
  EXPECT_EQ(handled_.size(), 2U);
  pass(500ms);
  EXPECT_EQ(handled_.size(), 3U);
}

TEST_F(a_limited_service, ends_its_replaced_workers_when_it_is_removed) {
  const int_service sleeper = add_sleeper();
  send(sleeper, 50'000);
  send(sleeper, -1);
  pass(100ms);
  ASSERT_EQ(alive_.use_count(), 2);
  services_.remove("sleeper");
  EXPECT_EQ(alive_.use_count(), 1);
}

TEST_F(a_limited_service, has_no_open_breaker_for_callers_when_background_work_fails) {
  add_countdown({});
  fail_in_background(true);
  EXPECT_EQ(last_code_, errc::internal);
  fail_in_background(false);
  EXPECT_EQ(last_code_, errc::unavailable);
  EXPECT_EQ(*send(countdown_, 0), "0");
}

TEST_F(a_limited_service, reports_an_heir_that_a_copy_has_kept_from_the_next_worker) {
  services_.add_workers("counter", [this](worker_context& context) {
    alive_ = context.heir.get<int>(0);
    return [](const int& value) { return value; };
  });
  const auto is_report = [](const std::string& line) {
    return line.find("worker_state_lost") != std::string::npos;
  };
  EXPECT_EQ(std::ranges::count_if(log_->lines(), is_report), 0);
  kill("counter/workers/worker-1");
  EXPECT_EQ(std::ranges::count_if(log_->lines(), is_report), 1);
}

}  // namespace
}  // namespace troupe::test::accepted_work
