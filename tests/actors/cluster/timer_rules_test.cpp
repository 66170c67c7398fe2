#include "actors/cluster/entities/timer_rules.hpp"

#include <gtest/gtest.h>

#include "actors/cluster/entities/key_rows.hpp"

namespace troupe::cluster {
namespace {

using namespace std::chrono_literals;

TEST(a_failing_timer, comes_again_until_it_is_old_and_has_failed_often) {
  const error problem{errc::unavailable, "later"};
  const time_point late = time_point() + 1h;
  detail::key_timer timer{.due = {}, .request = "tick"};
  for (std::uint32_t failures = 1; failures < lasting_failures; ++failures)
    EXPECT_EQ(note_failure(timer, problem, late, 1h), timer_fate::comes_again);
  EXPECT_EQ(timer.retry, late + pause_after(lasting_failures - 1, problem));
  EXPECT_EQ(note_failure(timer, problem, late - 1ns, 1h), timer_fate::comes_again);
  EXPECT_EQ(note_failure(timer, problem, late, std::nullopt), timer_fate::comes_again);
  EXPECT_EQ(note_failure(timer, problem, late, 1h), timer_fate::dead_letter);
}

TEST(a_failing_timer, keeps_its_period_when_an_operator_retries_it) {
  detail::key_timers timers{
      {"tick",
       {.due = {}, .request = "tick", .attempts = 5, .retry = time_point::max(), .period = 1s}}};
  const time_point now = time_point() + 1h;
  EXPECT_FALSE(steer_timer(timers, wire::Order::RETRY_WORK, id_of_timer("other"), now));
  ASSERT_TRUE(steer_timer(timers, wire::Order::RETRY_WORK, id_of_timer("tick"), now));
  EXPECT_EQ(timers.at("tick").due, now);
  EXPECT_EQ(timers.at("tick").attempts, 0U);
  EXPECT_EQ(timers.at("tick").period, 1s);
  ASSERT_TRUE(steer_timer(timers, wire::Order::DROP_WORK, id_of_timer("tick"), now));
  EXPECT_TRUE(timers.empty());
}

}  // namespace
}  // namespace troupe::cluster
