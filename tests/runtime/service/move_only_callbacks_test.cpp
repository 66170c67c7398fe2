#include <gtest/gtest.h>
#include <troupe/blocking_pool.hpp>
#include <troupe/node.hpp>
#include <troupe/stream.hpp>

#include <algorithm>
#include <future>
#include <memory>
#include <utility>

#include "tests/runtime/service/quiet_node.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

class a_callback_that_cannot_be_copied : public testing::Test {
 protected:
  /// Owns the promise of `outcome_`.
  auto take_response() {
    return [promise = std::move(promise_)](const result<int>& response) mutable {
      promise.set_value(response ? *response : -1);
    };
  }

  std::promise<int> promise_;
  std::future<int> outcome_ = promise_.get_future();
  node node_{quiet()};
  service<int, int> doubler_ = node_.add_function("doubler", [](int value) { return 2 * value; });
};

TEST_F(a_callback_that_cannot_be_copied, gets_the_response_of_a_call) {
  doubler_.call(2, long_time, take_response());
  EXPECT_EQ(outcome_.get(), 4);
}

TEST_F(a_callback_that_cannot_be_copied, gets_the_rejection_of_a_call) {
  node_.remove("doubler");
  doubler_.call(2, long_time, take_response());
  EXPECT_EQ(outcome_.get(), -1);
}

TEST_F(a_callback_that_cannot_be_copied, gets_the_response_of_a_nested_call) {
  const auto outer = node_.add_function("outer", [this](int value, call_context& context) {
    doubler_.call(value, context, take_response());
    return 0;
  });
  ASSERT_TRUE(outer.call(3, long_time));
  EXPECT_EQ(outcome_.get(), 6);
}

TEST_F(a_callback_that_cannot_be_copied, reads_a_stream) {
  const auto counter =
      node_.add_function("counter",
                         [](int last, call_context& context) -> result<int> {
                           if (error failure = response_stream<int>(context).write(last))
                             return failure;
                           return 0;
                         },
                         {.blocking = true});
  call_streamed(
      counter, 7, long_time,
      [take = take_response()](const int& chunk, const chunk_taken& taken) mutable {
        take(chunk);
        taken();
      },
      [owned = std::make_unique<int>()](const result<int>&) {});
  EXPECT_EQ(outcome_.get(), 7);
}

TEST_F(a_callback_that_cannot_be_copied, runs_in_a_blocking_pool) {
  const blocking_pool pool(node_, "pool", 1);
  pool.run<int>(
      long_time, [owned = std::make_unique<int>(5)]() -> result<int> { return *owned; },
      take_response());
  EXPECT_EQ(outcome_.get(), 5);
}

TEST_F(a_callback_that_cannot_be_copied, runs_as_the_timer_of_a_worker) {
  const auto waiter = node_.add_function("waiter", [this](int value, call_context& context) {
    context.timers().after(1ms,
                           [value, take = take_response()](call_context&) mutable { take(value); });
    return 0;
  });
  ASSERT_TRUE(waiter.call(8, long_time));
  EXPECT_EQ(outcome_.get(), 8);
}

TEST_F(a_callback_that_cannot_be_copied, checks_the_health) {
  node_.add_health_check("database", [reason = std::make_unique<std::string>("it is down")] {
    return error{errc::unavailable, *reason};
  });
  EXPECT_TRUE(
      std::ranges::contains(node_.health_report(), "it is down", &component_health::reason));
}

TEST(an_empty_callback, is_not_called_and_its_request_runs) {
  std::promise<int> handled;
  node running(quiet());
  const auto target = running.add_function("target", [&](int value) {
    handled.set_value(value);
    return value;
  });
  target.call(1, long_time, nullptr);
  EXPECT_EQ(handled.get_future().get(), 1);
}

}  // namespace
}  // namespace troupe::test
