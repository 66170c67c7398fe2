#include "runtime/supervision/child_lifecycle.hpp"

#include <gtest/gtest.h>

#include <stdexcept>

namespace troupe::supervision::test {
namespace {

using namespace std::chrono_literals;
using phase = child_lifecycle::phase;

constexpr time_point begin = time_point{} + 1h;

TEST(child_lifecycle, a_child_waits_starts_runs_stops_and_waits_again) {
  child_lifecycle child({.id = "a", .shutdown_time = 5s});
  EXPECT_EQ(child.current(), phase::waiting);
  EXPECT_FALSE(child.is_alive());
  EXPECT_EQ(child.start(), incarnation_id{1});
  EXPECT_TRUE(child.is_alive());
  EXPECT_FALSE(child.has_run());
  child.started(begin);
  EXPECT_EQ(child.current(), phase::running);
  EXPECT_TRUE(child.has_run());
  child.stop(begin);
  EXPECT_TRUE(child.is_leaving());
  EXPECT_EQ(child.due(), begin + 5s);
  child.wait_until(begin + 1s);
  EXPECT_FALSE(child.is_alive());
  EXPECT_EQ(child.due(), begin + 1s);
  EXPECT_EQ(child.start(), incarnation_id{2});
}

TEST(child_lifecycle, a_child_without_a_shutdown_time_is_never_due_for_a_kill) {
  child_lifecycle child({.id = "a", .shutdown_time = std::nullopt});
  child.start();
  child.stop(begin);
  EXPECT_EQ(child.due(), time_point::max());
}

TEST(child_lifecycle, a_child_that_was_asked_to_stop_while_it_started_stays_stopping) {
  child_lifecycle child({.id = "a"});
  child.start();
  child.stop(begin);
  child.started(begin);
  EXPECT_EQ(child.current(), phase::stopping);
  EXPECT_TRUE(child.has_run());
}

TEST(child_lifecycle, the_pause_doubles_until_a_run_lasts_for_reset_after) {
  child_lifecycle child({.id = "a", .restart_backoff = {.base = 100ms, .reset_after = 30s}});
  const auto run_for = [&](duration time) {
    child.start();
    child.started(begin);
    const auto pause = child.next_pause(begin + time, 0.5);
    child.wait_until({});
    return pause;
  };
  EXPECT_EQ(run_for(0s), 100ms);
  EXPECT_EQ(run_for(30s - 1ns), 200ms);
  EXPECT_EQ(run_for(30s), 100ms);
  child.start();
  EXPECT_EQ(child.next_pause(begin + 1h, 0.5), 200ms) << "a failed start is no stable run";
}

TEST(child_lifecycle, impossible_transitions_throw) {
  child_lifecycle child({.id = "a"});
  EXPECT_THROW(child.stop(begin), std::logic_error);
  child.start();
  EXPECT_THROW(child.start(), std::logic_error);
  EXPECT_THROW(child.kill(), std::logic_error);
  child.stop(begin);
  EXPECT_THROW(child.stop(begin), std::logic_error);
  child.kill();
  EXPECT_THROW(child.kill(), std::logic_error);
  child.retire();
  EXPECT_THROW(child.start(), std::logic_error);
}

TEST(child_lifecycle, only_a_failed_start_has_a_minimum_pause_which_doubles_without_jitter) {
  child_lifecycle child(
      {.id = "a", .restart_backoff = {.base = 10ms, .max = 300ms, .after_failed_start = 100ms}});
  const auto pause_after = [&](bool has_started) {
    child.start();
    if (has_started) child.started(begin);
    const auto pause = child.next_pause(begin, 1);
    child.wait_until({});
    return pause;
  };
  for (const auto pause : {100ms, 200ms, 300ms}) EXPECT_EQ(pause_after(false), pause);
  EXPECT_EQ(pause_after(true), 96ms);
  EXPECT_EQ(pause_after(false), 300ms);
  EXPECT_EQ(pause_after(false), 360ms) << "the usual pause is longer now";
}

}  // namespace
}  // namespace troupe::supervision::test
