#include "runtime/node/watchdog.hpp"

#include <gtest/gtest.h>

namespace troupe::detail {
namespace {

using namespace std::chrono_literals;

class the_watchdog : public testing::Test {
 protected:
  std::shared_ptr<worker_activity> add_busy(bool shares_thread) {
    auto added = std::make_shared<worker_activity>();
    added->shares_thread = shares_thread;
    added->hang_time = 4s;
    added->stop = [this] { ++stopped_; };
    added->give_up = [this] { ++given_up_; };
    added->begun = deadline_ - 1s;
    added->deadline = deadline_;
    watch_.add_worker(added);
    return added;
  }
  std::uint32_t add_call() {
    return watch_.add_call(deadline_,
                           [this](const any_result& end) { ends_.push_back(end.error().code); });
  }

  const time_point deadline_{1h};
  std::vector<errc> ends_;
  int stopped_ = 0;
  int given_up_ = 0;
  watchdog watch_{logger()};
};

TEST_F(the_watchdog, ends_a_call_10_ms_after_its_deadline_if_a_handler_holds_a_shared_thread) {
  const auto worker = add_busy(true);
  const std::uint32_t late = add_call();
  EXPECT_TRUE(watch_.take(add_call()));
  EXPECT_EQ(watch_.check(deadline_ - 5ms), deadline_ + 10ms);
  watch_.check(deadline_ + 10ms - 1ns);
  EXPECT_TRUE(ends_.empty());
  watch_.check(deadline_ + 10ms);
  EXPECT_EQ(ends_, std::vector{errc::deadline_exceeded});
  EXPECT_FALSE(watch_.take(late));
  watch_.check(deadline_ + 1h);
  EXPECT_EQ(stopped_, 0);
}

TEST_F(the_watchdog, ends_exactly_the_overdue_ones_of_many_calls_that_come_and_go) {
  constexpr std::size_t calls = 1000;
  const auto offset_of = [](std::size_t call) { return std::chrono::seconds(call * 7 % calls); };
  for (int round = 0; round < 2; ++round) {
    std::vector<int> ends(calls);
    std::vector<std::uint32_t> indexes(calls);
    for (std::size_t call = 0; call < calls; ++call) {
      indexes[call] = watch_.add_call(deadline_ + offset_of(call),
                                      [&ends, call](const any_result&) { ++ends[call]; });
      if (call == calls / 2) watch_.check(deadline_);
    }
    for (std::size_t call = 0; call < calls; call += 2) EXPECT_TRUE(watch_.take(indexes[call]));
    watch_.check(deadline_ + 601s + watchdog::period);
    for (std::size_t call = 1; call < calls; call += 2) {
      EXPECT_EQ(ends[call - 1], 0);
      EXPECT_EQ(ends[call], offset_of(call) <= 601s ? 1 : 0);
      EXPECT_EQ(watch_.take(indexes[call]) == nullptr, ends[call] == 1);
    }
  }
}

TEST_F(the_watchdog, reports_a_stall_while_a_job_has_waited_20_s_for_the_pool) {
  std::vector<std::function<void()>> jobs;
  watchdog watch(logger(), [&](std::function<void()> job) { jobs.push_back(std::move(job)); });
  watch.check(deadline_);
  watch.check(deadline_ + 20s - 1ns);
  EXPECT_FALSE(watch.is_stalled());
  watch.check(deadline_ + 20s);
  EXPECT_TRUE(watch.is_stalled());
  ASSERT_EQ(jobs.size(), 1U);
  jobs.front()();
  watch.check(deadline_ + 21s);
  EXPECT_FALSE(watch.is_stalled());
  EXPECT_EQ(jobs.size(), 2U);
}

TEST_F(the_watchdog, gives_the_router_100_ms_otherwise_and_ends_what_a_stop_leaves) {
  static_cast<void>(add_call());
  watch_.check(deadline_ + 100ms - 1ns);
  EXPECT_TRUE(ends_.empty());
  watch_.check(deadline_ + 100ms);
  static_cast<void>(add_call());
  watch_.stop();
  EXPECT_EQ(ends_, (std::vector{errc::deadline_exceeded, errc::stopping}));
}

TEST_F(the_watchdog, tells_a_worker_to_stop_after_half_of_its_hang_time_and_gives_it_up_once) {
  auto worker = add_busy(false);
  const auto counts_at = [&](duration time) {
    watch_.check(deadline_ + time);
    return std::tuple(stopped_, given_up_, watch_.hung_threads());
  };
  EXPECT_EQ(counts_at(2s - 1ns), std::tuple(0, 0, 0U));
  EXPECT_EQ(counts_at(2s), std::tuple(1, 0, 0U));
  EXPECT_EQ(counts_at(4s - 1ns), std::tuple(1, 0, 0U));
  EXPECT_EQ(counts_at(4s), std::tuple(1, 1, 1U));
  EXPECT_EQ(counts_at(1h), std::tuple(1, 1, 1U));
  worker.reset();
  EXPECT_EQ(counts_at(1h), std::tuple(1, 1, 0U));
}

TEST_F(the_watchdog, replaces_32_workers_and_the_next_when_a_thread_has_come_back) {
  std::vector<std::shared_ptr<worker_activity>> workers(33);
  for (auto& worker : workers) worker = add_busy(false);
  watch_.check(deadline_ + 4s);
  EXPECT_EQ(given_up_, 32);
  EXPECT_EQ(watch_.hung_threads(), 33U);
  workers.front().reset();
  watch_.check(deadline_ + 5s);
  EXPECT_EQ(watch_.workers_given_up(), 33U);
  EXPECT_EQ(watch_.hung_threads(), 32U);
}

}  // namespace
}  // namespace troupe::detail
