// Calls that entities await on hot loops, where they begin without a record.

#include <troupe/actors.hpp>

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <future>
#include <latch>
#include <memory>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace troupe::test::quick_calls {
namespace {

using namespace std::chrono_literals;

constexpr int warm_calls = 30'000;

/// Runs what it is sent, at once or as a coroutine.
struct player {
  using now = std::function<result<int>()>;
  using later = std::function<task<int>(call_context&)>;
  using requests = one_of<int, now, later, std::string>;

  int operator()(const int& value) { return ++handled > 0 ? value : 0; }
  result<int> operator()(const now& code) const { return code(); }
  task<int> operator()(const later& code, call_context& context) const {
    co_return co_await code(context);
  }
  int operator()(const std::string& /*query*/) const { return handled; }

  int handled = 0;
};

task<int> warm_up(actor_ref<player> target) {
  for (int index = 0; index < warm_calls; ++index) {
    const result<int> echo = co_await target.call(index);
    if (!echo || *echo != index) co_return error{errc::internal, "a wrong echo"};
  }
  co_return 0;
}

class quick_calls : public testing::Test {
 protected:
  static options settings() {
    options out;
    out.log.level = "off";
    out.node.scheduler_threads = 2;
    return out;
  }

  /// The entity "caller" awaits `last` when its loop is hot.
  result<int> when_hot(const std::function<task<int>(call_context&)>& last) {
    const player::later code = [&](call_context& context) -> task<int> {
      if (const result<int> warm = co_await warm_up(callee_); !warm) co_return warm.error();
      co_return co_await last(context);
    };
    return caller_.call(code, 60s);
  }

  node host_{settings()};
  const keyed_service<player> players_ = host_.add_keyed<player>("players");
  const actor_ref<player> caller_ = players_.for_key("caller");
  const actor_ref<player> callee_ = players_.for_key("callee");
};

TEST_F(quick_calls, pass_on_an_error_and_keep_the_entity) {
  const player::now refuse = [] { return error{errc::bad_input, "no"}; };
  const result<int> outcome = when_hot([&](call_context&) { return callee_.call(refuse); });
  ASSERT_FALSE(outcome);
  EXPECT_EQ(outcome.error().code, errc::bad_input);
  EXPECT_EQ(*callee_.call(std::string(), 10s), warm_calls);
}

TEST_F(quick_calls, report_an_exception_of_a_coroutine_and_end_its_entity) {
  const player::later fail = [&](call_context&) -> task<int> {
    std::ignore = co_await players_.for_key("third").call(1);
    throw std::runtime_error("broken");
  };
  const result<int> outcome = when_hot([&](call_context&) { return callee_.call(fail); });
  ASSERT_FALSE(outcome);
  EXPECT_EQ(outcome.error().code, errc::poisoned);
  EXPECT_EQ(*callee_.call(std::string(), 10s), 0);
}

TEST_F(quick_calls, end_at_their_deadline_while_the_handler_holds_its_thread) {
  std::latch may_return(1);
  const player::now hold = [&] { return may_return.wait(), 0; };
  const result<int> outcome =
      when_hot([&](call_context&) { return callee_.call(hold).within(200ms); });
  may_return.count_down();
  ASSERT_FALSE(outcome);
  EXPECT_EQ(outcome.error().code, errc::deadline_exceeded);
  EXPECT_TRUE(callee_.call(1, 10s));
}

TEST_F(quick_calls, end_at_their_deadline_while_they_wait_in_a_mailbox) {
  const player::later sleep = [](call_context& context) -> task<int> {
    co_await context.sleep(1s);
    co_return 0;
  };
  const result<int> outcome = when_hot([&](call_context&) {
    callee_.send(sleep);
    return callee_.call(1).within(100ms);
  });
  ASSERT_FALSE(outcome);
  EXPECT_EQ(outcome.error().code, errc::deadline_exceeded);
  EXPECT_EQ(*callee_.call(std::string(), 10s), warm_calls) << "The late call has not run.";
}

/// Its request and its response need no allocation.
struct slow_echo {
  task<long> operator()(const long& value, call_context& context) const {
    if (value < 0) co_await context.sleep(300ms);
    if (value < 0) *late_value = value;
    co_return value;
  }
  std::atomic<long>* late_value = nullptr;
};

TEST_F(quick_calls, leave_a_small_request_to_a_handler_that_outlasts_their_caller) {
  std::atomic<long> late_value = 0;
  const auto echoes = host_.add_keyed<slow_echo>(
      "echoes", {}, [&](const std::string&) { return slow_echo{&late_value}; });
  const actor_ref<slow_echo> echo = echoes.for_key("only");
  ASSERT_TRUE(when_hot([&](call_context&) -> task<int> {
    for (long value = 0; value < 1000; ++value) EXPECT_EQ(*co_await echo.call(value), value);
    std::ignore = co_await when_first(echo.call(-5L), echoes.for_key("other").call(1L));
    co_return co_await callee_.call(7);  // It takes the memory of the ended call.
  }));
  ASSERT_TRUE(echo.call(1L, 10s));
  EXPECT_TRUE(late_value == -5 || late_value == 0) << late_value;
}

TEST_F(quick_calls, are_found_in_a_cycle) {
  const player::later back = [&](call_context&) { return caller_.call(1); };
  const result<int> outcome = when_hot([&](call_context&) { return callee_.call(back); });
  ASSERT_FALSE(outcome);
  EXPECT_EQ(outcome.error().code, errc::bad_input) << outcome.error().text;
}

TEST_F(quick_calls, are_found_in_a_cycle_that_a_call_with_a_record_has_closed) {
  const actor_ref<player> recorded = caller_.with_attributes({.caller = "ann"});
  const player::later back = [&](call_context&) { return recorded.call(1); };
  const result<int> outcome = when_hot([&](call_context&) { return callee_.call(back); });
  ASSERT_FALSE(outcome);
  EXPECT_EQ(outcome.error().code, errc::bad_input) << outcome.error().text;
}

TEST_F(quick_calls, keep_their_order_among_sends) {
  std::vector<int> seen;
  const auto note = [&](int value) {
    return player::now([&, value] { return seen.push_back(value), 0; });
  };
  const result<int> outcome = when_hot([&](call_context&) -> task<int> {
    callee_.send(note(1));
    std::ignore = co_await when_all(callee_.call(note(2)), callee_.call(note(3)));
    callee_.send(note(4));
    co_return co_await callee_.call(note(5));
  });
  ASSERT_TRUE(outcome);
  EXPECT_EQ(seen, (std::vector{1, 2, 3, 4, 5}));
}

TEST_F(quick_calls, end_when_their_spawned_caller_is_stopped) {
  const actor_ref<player> child = players_.spawn();
  std::promise<void> ended;
  const player::later sleep = [](call_context& context) -> task<int> {
    co_await context.sleep(2s);
    co_return 0;
  };
  const player::later wait = [&](call_context&) -> task<int> {
    const std::shared_ptr<void> frame_end(nullptr, [&](void*) { ended.set_value(); });
    child.stop();
    std::ignore = co_await callee_.call(sleep);
    ADD_FAILURE() << "The handler of a stopped actor has gone on.";
    co_return 0;
  };
  ASSERT_TRUE(when_hot([&](call_context&) -> task<int> {
    child.send(wait);
    co_return 0;
  }));
  ended.get_future().wait();
  EXPECT_TRUE(callee_.call(1, 10s));
}

TEST_F(quick_calls, are_awaited_by_a_stop_of_the_node) {
  std::atomic<int> finished = 0;
  const player::later sleep = [](call_context& context) -> task<int> {
    co_await context.sleep(100ms);
    co_return 1;
  };
  const player::later count = [&](call_context&) -> task<int> {
    const result<int> value = co_await callee_.call(sleep);
    co_return finished += value ? *value : 0;
  };
  ASSERT_TRUE(when_hot([&](call_context&) -> task<int> {
    caller_.send(count);
    co_return 0;
  }));
  host_.stop();
  EXPECT_EQ(finished, 1);
}

}  // namespace
}  // namespace troupe::test::quick_calls
