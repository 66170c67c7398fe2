#include <troupe/future.hpp>
#include <troupe/support/thread_priority.hpp>

#include <gtest/gtest.h>
#include <sched.h>

#include <array>
#include <cstdlib>
#include <latch>
#include <semaphore>
#include <thread>

#include "runtime/node/borrowed_threads.hpp"
#include "runtime/telemetry/memory_log.hpp"
#include "tests/runtime/service/quiet_node.hpp"
#include "tests/support/contains.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

TEST(a_time_limit, takes_each_duration_exactly_up_to_a_century) {
  using namespace std::chrono;
  static_assert(time_limit(years(100) - 1h).value == years(100) - 1h);
  static_assert(time_limit(1ns).value == 1ns && time_limit(1.5ms).value == 1500us);
  static_assert(time_limit(seconds::max()).value == time_limit::century);
  static_assert(time_limit(hours::min()).value == -time_limit::century);
  node running(quiet());
  const auto echo = running.add_function("echo", [](const int& value) { return value; });
  EXPECT_EQ(*echo.call(1, seconds::max()), 1);
  EXPECT_EQ(*call_async(echo, 2, milliseconds::max()).get(), 2);
  EXPECT_EQ(echo.call(3, seconds::min()).error().code, errc::deadline_exceeded);
}

TEST(a_response_that_cannot_be_copied, reaches_each_kind_of_caller_and_no_cache) {
  static_assert(!detail::is_copyable<std::vector<std::unique_ptr<int>>>());
  static_assert(detail::is_copyable<std::map<int, std::vector<std::string>>>());
  node running(quiet());
  const auto box = [](const int& value) { return std::make_unique<int>(value); };
  const auto boxes = running.add_function("boxes", box);
  const auto relay =
      running.add_function("relay", [boxes](const int& value) -> task<std::unique_ptr<int>> {
        co_return co_await boxes.call(value);
      });
  EXPECT_EQ(**boxes.call(1, long_time), 1);
  EXPECT_EQ(**call_async(relay, 2, long_time).get(), 2);
  EXPECT_THROW(running.add_function("cached", box, {.cache = {.time_to_live = 1s}}),
               std::invalid_argument);
}

// The handler returns only after the caller has its error, so nothing here depends on speed.
TEST(a_handler_that_holds_the_shared_thread, delays_no_deadline_and_is_named_in_the_log) {
  const auto log = std::make_shared<telemetry::memory_log>();
  options settings;
  settings.log.sink = log;
  node running(settings);
  std::latch begun(1);
  std::latch answered(1);
  const auto idle = running.add_function("idle", [](const int& value) { return value; });
  const auto slow = running.add_function("slow", [&](const int& /*value*/) {
    begun.count_down();
    answered.wait();
  });
  auto held = call_async(slow, 1, long_time);
  begun.wait();
  EXPECT_EQ(call_async(idle, 1, 150ms).get().error().code, errc::deadline_exceeded);
  answered.count_down();
  EXPECT_TRUE(held.get());
  EXPECT_TRUE(std::ranges::any_of(log->lines(), [](const std::string& line) {
    return contains(line, "handler_holds_thread worker=services/slow/workers/worker-1");
  }));
}

// No handler returns before all have begun.
TEST(workers_that_borrow_threads, block_at_the_same_time_and_may_wait_for_other_services) {
  constexpr int workers = 12;
  std::latch begun(workers);
  node running(quiet());
  const auto echo = running.add_function("echo", [](const int& value) { return value; });
  const auto handler = [&](const int& value) {
    begun.arrive_and_wait();
    return echo.call(value, long_time);
  };
  const auto meeting = running.add_function(
      "meeting", handler,
      {.workers = workers, .blocking = true, .thread = worker_thread::borrowed});
  std::vector<std::future<result<int>>> calls;
  calls.reserve(workers);
  for (int value = 0; value < workers; ++value)
    calls.push_back(call_async(meeting, value, long_time));
  for (int value = 0; auto& call : calls) EXPECT_EQ(*call.get(), value++);
}

// An actor that a worker has spawned may send with that unit after the thread has ended.
TEST(workers_that_borrow_threads, get_an_execution_unit_that_belongs_to_no_thread) {
  struct noting_job final : caf::resumable {
    resume_result resume(caf::execution_unit* context, std::size_t /*messages*/) override {
      unit = context;
      begun->arrive_and_wait();
      return done;
    }
    void intrusive_ptr_add_ref_impl() override {}
    void intrusive_ptr_release_impl() override {}

    std::latch* begun = nullptr;
    caf::execution_unit* unit = nullptr;
  };
  caf::actor_system_config config;
  // ThreadSanitizer cannot follow the queues of CAF's own threads, and this test needs none.
  config.set("scheduler.policy", caf::atom("testing"));
  caf::actor_system system(config);
  std::latch begun(2);
  std::array<noting_job, 2> jobs;
  detail::borrowed_threads threads(system);
  for (noting_job& job : jobs) {
    job.begun = &begun;
    threads.exec_later(&job);
  }
  threads.stop();
  ASSERT_EQ(jobs[0].unit, jobs[1].unit);
  EXPECT_EQ(&jobs[0].unit->system(), &system);
}

TEST(workers_that_borrow_threads, get_none_whose_priority_was_lowered) {
  node running(quiet());
  const auto lower = [](const int& /*value*/) {
    const int policy = ::sched_getscheduler(0);
    set_thread_priority("idle");
    return policy;
  };
  // Two calls to one worker may share a turn, and with it the thread.
  for (const char* name : {"first", "second", "third", "fourth"}) {
    const auto next =
        running.add_function(name, lower, {.blocking = true, .thread = worker_thread::borrowed});
    EXPECT_EQ(*next.call(0, long_time), ::sched_getscheduler(0));
  }
}

TEST(a_blocking_worker_that_hangs, is_told_to_stop_then_replaced_and_counted) {
  std::latch released(1);
  node running(quiet());
  std::latch begun(1);
  const auto handler = [&](const int& value, call_context& context) {
    if (value >= 0) return context.stop().stop_requested() ? -1 : value;
    begun.count_down();
    released.wait();
    EXPECT_TRUE(context.stop().stop_requested());
    return 0;
  };
  const auto echo = running.add_function("echo", handler, {.blocking = true, .hang_time = 100ms});
  while (!begun.try_wait()) static_cast<void>(echo.call(-1, 200ms));
  EXPECT_EQ(*echo.call(1, long_time), 1);
  EXPECT_TRUE(contains(running.metrics_text(), "\ntroupe_workers_given_up_total 1\n"));
  EXPECT_TRUE(running.live());
  released.count_down();
  while (!contains(running.metrics_text(), "\ntroupe_threads_hung 0\n")) std::this_thread::yield();
}

std::uint64_t number_from(const char* variable, std::uint64_t otherwise) {
  const char* text = secure_getenv(variable);
  return text == nullptr ? otherwise : std::stoull(text);
}

/// Orders that wait in every way, and crash now and then. Each frame holds a copy of `frames`.
struct erratic_orders {
  service<int, int> parts;
  std::shared_ptr<int> frames;

  task<int> delayed(int value, const call_context& context) const {
    co_await context.sleep(1ms);
    co_return co_await parts.call(value);
  }
  task<int> operator()(const int& value, call_context& context) const {
    const std::shared_ptr<int> mark = frames;
    const auto [left, right] = co_await when_all(parts.call(value), parts.call(value));
    if (context.random().chance(0.0005)) throw std::runtime_error("crash");
    if (!left || !right) co_return (left ? right : left).error();
    co_return co_await when_first(parts.call(value), delayed(value, context));
  }
};

/// Returns the number of calls that it has made before the stop, and some after it.
std::uint64_t call_until_a_stop(rng& random, std::uint64_t max_calls) {
  constexpr int window = 64;
  const std::uint64_t stop_at = 1 + random.below(max_calls);
  std::vector<std::atomic<int>> responses(stop_at + window);
  std::counting_semaphore<window> room(window);
  const auto frames = std::make_shared<int>();
  {
    options settings = quiet();
    settings.node.scheduler_threads = 4;
    settings.node.drain_time = random.chance(0.5) ? 0s : 2s;
    node running(settings);
    const service_options rules{
        .workers = 2, .breaker = {.enabled = false}, .restarts = {.max_restarts = 1'000'000}};
    const auto parts = running.add_function("parts", [](const int& value) { return value; }, rules);
    const auto orders = running.add_function("orders", erratic_orders{parts, frames}, rules);
    std::vector<std::stop_source> sources(8);
    std::jthread stopper;
    for (std::uint64_t index = 0; index < responses.size(); ++index) {
      if (index == stop_at) stopper = std::jthread([&] { running.stop(); });
      room.acquire();
      std::stop_source& source = sources[random.below(sources.size())];
      orders.with_attributes({.cancel = source.get_token()})
          .call(static_cast<int>(index), long_time, [&, index](const result<int>& response) {
            EXPECT_TRUE(response ? *response == static_cast<int>(index)
                                 : response.error().code != errc::deadline_exceeded);
            ++responses[index];
            room.release();
          });
      if (random.chance(0.02)) std::exchange(source, {}).request_stop();
    }
  }
  EXPECT_EQ(std::ranges::count(responses, 1, [](const auto& count) { return count.load(); }),
            std::ssize(responses));
  EXPECT_EQ(frames.use_count(), 1);
  return responses.size();
}

// `./dev check calls` makes a million.
TEST(calls_through_coroutines, get_one_response_each_despite_crashes_cancellations_and_stops) {
  const std::uint64_t seed = number_from("TROUPE_SEED", 1);
  const std::uint64_t total = number_from("TROUPE_CALLS", 3000);
  std::cout << "seed " << seed << ", " << total << " calls\n";
  rng random(seed);
  for (std::uint64_t calls = 0; calls < total;) calls += call_until_a_stop(random, total / 5);
}

}  // namespace
}  // namespace troupe::test
