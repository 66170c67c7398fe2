// The lanes of a routing table, and its limits where they meet.

#include "tests/runtime/routing/routing_table_fixture.hpp"

namespace troupe::routing {
namespace {

TEST_F(routing_table_test, without_room_to_wait_a_worker_that_hangs_is_free_after_one_second) {
  table = routing_table({.waiting_limit = 0, .pool_depth = 1});
  table.up("w", {1}, placement::pool);
  admit(1, 0ns, 10ms);
  ASSERT_EQ(dispatches().size(), 1u);
  now += 10ms;
  ASSERT_EQ(table.sweep(now).size(), 1u);
  now += 1s - 1ns;
  EXPECT_EQ(try_admit(), admission::overloaded);
  now += 1ns;
  EXPECT_EQ(try_admit(), admission::accepted);
}

TEST_F(routing_table_test, a_full_lane_does_not_hold_up_the_other) {
  table.up("pool", {1}, placement::pool);
  const auto detached = table.up("detached", {1}, placement::detached);
  admit();
  admit();
  ASSERT_EQ(dispatches().size(), 2u);
  for (int count = 0; count < 3; ++count) admit();
  admit(2, 1ms);  // although as many jobs wait as may
  EXPECT_EQ(dispatches().at(0).attempt.worker, detached);
}

TEST_F(routing_table_test, a_job_returns_to_its_own_lane_after_a_drop_and_after_a_crash) {
  table.up("pool", {1}, placement::pool);
  const auto detached = table.up("detached", {1}, placement::detached);
  admit(1, 1ms);
  auto sent = dispatches().at(0);
  for (const auto cause : {loss::dropped, loss::crashed}) {
    EXPECT_EQ(table.lost(sent, cause, "", now), fate::parked);
    table.up("detached", {sent.attempt.incarnation.value + 1}, placement::detached);
    sent = dispatches().at(0);
    EXPECT_EQ(sent.attempt.worker, detached);
  }
}

TEST_F(routing_table_test, a_crash_is_an_attempt_also_at_a_worker_that_has_lost_a_job_before) {
  table = routing_table({.kills_limit = 9, .attempts_limit = 2});
  table.up("w", {1}, placement::pool);
  admit();
  EXPECT_EQ(table.lost(dispatches().at(0), loss::crashed, "", now), fate::parked);
  now += 1ms;
  EXPECT_EQ(table.lost(dispatches().at(0), loss::crashed, "", now), fate::abandoned);
}

TEST_F(routing_table_test, a_crash_after_the_deadline_is_counted_but_poisons_nothing) {
  table = routing_table({.kills_limit = 1});
  table.up("w", {1}, placement::pool);
  admit();
  const auto sent = dispatches().at(0);
  now += 1s;
  ASSERT_EQ(table.sweep(now).size(), 1u);
  admit(2);
  EXPECT_EQ(table.lost(sent, loss::crashed, "", now), fate::superseded);
  EXPECT_EQ(table.counters().crashes, 1u);
  EXPECT_TRUE(table.dead_letters().empty());
  EXPECT_TRUE(dispatches().empty()) << "the worker is most likely dead";
}

TEST_F(routing_table_test, dead_letters_and_quarantine_have_their_own_limits) {
  table = routing_table(
      {.kills_limit = 1, .dead_letters_limit = 3, .quarantine_limit = 2, .quarantine_time = 1h});
  const auto admit_content = [this](std::uint64_t content) {
    return table.admit({.id = {1}, .deadline = now + 1s, .content = {1, content}}, now).verdict;
  };
  table.up("w", {1}, placement::pool);
  for (const std::uint64_t content : {1U, 1U, 2U, 2U}) {
    now += 1s;
    ASSERT_EQ(admit_content(content), admission::accepted);
    ASSERT_EQ(table.lost(dispatches().at(0), loss::crashed, "", now), fate::poisoned);
  }
  EXPECT_EQ(table.dead_letters().size(), 3u);
  EXPECT_EQ(admit_content(1), admission::accepted);
  EXPECT_EQ(admit_content(2), admission::quarantined);
}

TEST_F(routing_table_test, abandoned_jobs_leave_the_queue_before_a_new_worker_comes) {
  table.up("w", {1}, placement::pool);
  admit(1);
  ASSERT_EQ(table.down("w", {1}, false).size(), 1u);
  table.up("w", {2}, placement::pool);
  const auto next = admit(2);
  EXPECT_EQ(dispatches().at(0).job, next);
}

}  // namespace
}  // namespace troupe::routing
