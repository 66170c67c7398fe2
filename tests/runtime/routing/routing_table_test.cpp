#include "runtime/routing/routing_table.hpp"

#include <gtest/gtest.h>

#include <stdexcept>

#include "tests/runtime/routing/routing_table_fixture.hpp"

namespace troupe::routing {
namespace {

TEST_F(routing_table_test, jobs_are_sent_in_the_order_of_their_admission) {
  const auto first = admit(1);
  const auto second = admit(2);
  table.up("w", {1}, placement::pool);
  const auto sent = dispatches();
  ASSERT_EQ(sent.size(), 2u);
  EXPECT_EQ(sent[0].job, first);
  EXPECT_EQ(sent[1].job, second);
}

TEST_F(routing_table_test, a_worker_has_no_more_jobs_in_flight_than_its_depth) {
  table.up("w", {1}, placement::pool);
  admit();
  admit();
  admit();
  const auto sent = dispatches();
  ASSERT_EQ(sent.size(), 2u);
  EXPECT_EQ(table.waiting(), 1u);
  EXPECT_TRUE(table.answered(sent[0], answer::result, now));
  EXPECT_EQ(dispatches().size(), 1u);
}

TEST_F(routing_table_test, the_least_loaded_worker_is_chosen) {
  const auto a = table.up("a", {1}, placement::pool);
  const auto b = table.up("b", {1}, placement::pool);
  admit();
  admit();
  admit();
  const auto sent = dispatches();
  ASSERT_EQ(sent.size(), 3u);
  EXPECT_EQ(sent[0].attempt.worker, a);
  EXPECT_EQ(sent[1].attempt.worker, b);
  EXPECT_TRUE(table.answered(sent[1], answer::result, now));
  admit();
  EXPECT_EQ(dispatches().at(0).attempt.worker, b);
}

TEST_F(routing_table_test, the_predicted_cost_decides_between_pool_and_detached_workers) {
  const auto pool = table.up("pool", {1}, placement::pool);
  const auto detached = table.up("detached", {1}, placement::detached);
  admit(1, 200us - 1ns);
  admit(2, 200us);
  const auto sent = dispatches();
  ASSERT_EQ(sent.size(), 2u);
  EXPECT_EQ(sent[0].attempt.worker, pool);
  EXPECT_EQ(sent[1].attempt.worker, detached);
}

TEST_F(routing_table_test, a_lane_without_workers_is_served_by_the_other) {
  table.up("detached", {1}, placement::detached);
  admit(1, 0ns);
  EXPECT_EQ(dispatches().size(), 1u);
}

TEST_F(routing_table_test, more_waiting_jobs_than_the_limit_are_rejected_as_overload) {
  admit();
  admit();
  admit();
  EXPECT_EQ(try_admit(), admission::overloaded);
  table.up("w", {1}, placement::pool);
  EXPECT_EQ(dispatches().size(), 2u);
  EXPECT_EQ(try_admit(), admission::accepted);
}

TEST_F(routing_table_test, without_room_to_wait_a_job_is_accepted_if_a_worker_is_free) {
  routing_table narrow{{.waiting_limit = 0, .pool_depth = 1}};
  const job_spec job{.id = {1}, .cost = 0ns, .deadline = now + 1s};
  EXPECT_EQ(narrow.admit(job, now).verdict, admission::overloaded);
  narrow.up("w", {1}, placement::pool);
  EXPECT_EQ(narrow.admit(job, now).verdict, admission::accepted);
  EXPECT_EQ(narrow.admit(job, now).verdict, admission::overloaded);
  EXPECT_TRUE(narrow.next(now)->attempt);
  EXPECT_EQ(narrow.admit(job, now).verdict, admission::overloaded);
}

TEST_F(routing_table_test, a_job_expires_exactly_at_its_deadline) {
  EXPECT_EQ(try_admit(0ns), admission::expired);
  const auto waits = admit(1, 0ns, 10ms);
  now += 10ms - 1ns;
  EXPECT_TRUE(table.sweep(now).empty());
  now += 1ns;
  EXPECT_EQ(table.sweep(now), std::vector{waits});
  EXPECT_EQ(table.open(), 0u);
  EXPECT_EQ(table.counters().expired, 1u);
}

TEST_F(routing_table_test,
       the_next_check_is_in_one_millisecond_while_jobs_wait_else_at_a_deadline) {
  EXPECT_EQ(table.next_check(now), time_point::max()) << "no job is open";
  admit(1, 0ns, 10ms);
  EXPECT_EQ(table.next_check(now), now + 1ms);
  table.up("w", {1}, placement::pool);
  ASSERT_EQ(dispatches().size(), 1u);
  EXPECT_EQ(table.next_check(now), now + 10ms);
  EXPECT_EQ(table.next_check(now + 10ms), now + 11ms) << "a check that is overdue";
}

TEST_F(routing_table_test, an_attempt_that_is_reported_as_lost_twice_is_a_broken_invariant) {
  table.up("w", {1}, placement::pool);
  admit(1);
  admit(2);
  const auto sent = dispatches().at(0);
  EXPECT_EQ(table.lost(sent, loss::dropped, "", now), fate::parked);
  EXPECT_THROW((void)table.lost(sent, loss::dropped, "", now), std::logic_error);
}

TEST_F(routing_table_test, a_job_whose_deadline_has_passed_is_never_sent) {
  const auto waits = admit(1, 0ns, 10ms);
  now += 10ms;
  table.up("w", {1}, placement::pool);
  const auto sent = dispatches();
  ASSERT_EQ(sent.size(), 1u);
  EXPECT_FALSE(sent[0].attempt);
  EXPECT_EQ(sent[0].job, waits);
}

TEST_F(routing_table_test, an_answer_after_the_deadline_is_late_but_frees_its_worker) {
  table.up("w", {1}, placement::detached);
  admit(1, 0ns, 10ms);
  const auto sent = dispatches().at(0);
  admit(2, 0ns, 1s);
  now += 10ms;
  EXPECT_EQ(table.sweep(now).size(), 1u);
  EXPECT_TRUE(dispatches().empty()) << "the worker is still busy with it";
  EXPECT_FALSE(table.answered(sent, answer::result, now));
  EXPECT_EQ(table.counters().late, 1u);
  EXPECT_EQ(dispatches().size(), 1u);
}

TEST_F(routing_table_test, a_job_that_kills_its_worker_is_retried_once_and_then_poisonous) {
  table.up("w", {1}, placement::pool);
  admit(42);
  auto sent = dispatches().at(0);
  EXPECT_EQ(table.lost(sent, loss::crashed, "bad tree", now), fate::parked);
  table.up("w", {2}, placement::pool);
  sent = dispatches().at(0);
  EXPECT_EQ(sent.attempt.incarnation, incarnation_id{2});
  EXPECT_EQ(table.lost(sent, loss::crashed, "bad tree", now), fate::poisoned);
  ASSERT_EQ(table.dead_letters().size(), 1u);
  EXPECT_EQ(table.dead_letters()[0],
            (dead_letter{.path = "w", .id = {42}, .reason = "bad tree", .kills = 2}));
  EXPECT_EQ(table.open(), 0u);
}

TEST_F(routing_table_test, a_retry_waits_for_a_random_pause_and_does_not_delay_other_jobs) {
  table.up("w", {1}, placement::pool);
  const auto killer = admit(1);
  const auto sent = dispatches().at(0);
  EXPECT_EQ(table.lost(sent, loss::crashed, "bad tree", now, 0.75), fate::parked);
  EXPECT_EQ(table.next_check(now), begin + 750us) << "of 1 ms";
  table.up("w", {2}, placement::pool);
  const auto other = admit(2);
  ASSERT_EQ(dispatches().at(0).job, other);
  EXPECT_EQ(table.waiting(), 1u);
  now = begin + 750us - 1ns;
  EXPECT_TRUE(dispatches().empty());
  now = begin + 750us;
  EXPECT_EQ(dispatches().at(0).job, killer);
  EXPECT_EQ(table.next_check(now), begin + 1s) << "only deadlines are left";
}

TEST_F(routing_table_test, the_pause_before_a_retry_doubles_and_must_end_before_the_deadline) {
  routing_table patient({.kills_limit = 4});
  patient.up("w", {1}, placement::pool);
  ASSERT_EQ(patient.admit({.id = {1}, .cost = 0ns, .deadline = begin + 3ms}, begin).verdict,
            admission::accepted);
  EXPECT_EQ(patient.lost(*patient.next(begin), loss::crashed, "", begin, 1), fate::parked);
  patient.up("w", {2}, placement::pool);
  const auto second = *patient.next(begin + 1ms);
  EXPECT_EQ(patient.lost(second, loss::crashed, "", begin + 1ms, 1), fate::no_time) << "2 ms left";
  EXPECT_EQ(patient.open(), 0u);
  EXPECT_EQ(patient.counters().retried, 1u);
  EXPECT_EQ(patient.counters().abandoned, 1u);
}

TEST_F(routing_table_test, a_pausing_job_has_charged_the_retry_budget_and_can_expire) {
  routing_table poor({.retries = {.ratio = 0, .hedge_ratio = 0, .reserve = 1}});
  poor.up("w", {1}, placement::pool);
  const auto first = poor.admit({.id = {1}, .cost = 0ns, .deadline = begin + 2ms}, begin).job;
  ASSERT_EQ(poor.admit({.id = {2}, .cost = 0ns, .deadline = begin + 1s}, begin).verdict,
            admission::accepted);
  const auto first_sent = *poor.next(begin);
  const auto second_sent = *poor.next(begin);
  EXPECT_EQ(poor.lost(first_sent, loss::crashed, "", begin, 1), fate::parked);
  EXPECT_EQ(poor.lost(second_sent, loss::crashed, "", begin, 0), fate::not_retried);
  EXPECT_EQ(poor.sweep(begin + 2ms), std::vector{first});
  EXPECT_EQ(poor.waiting(), 0u);
  poor.up("w", {2}, placement::pool);
  EXPECT_FALSE(poor.next(begin + 1s));
}

TEST_F(routing_table_test, a_worker_that_does_not_answer_gets_another_job_after_one_second) {
  table.up("w", {1}, placement::detached);
  admit(1, 1ms, 10ms);
  ASSERT_EQ(dispatches().size(), 1u);
  now += 10ms;
  ASSERT_EQ(table.sweep(now).size(), 1u);
  admit(2, 1ms, 1h);
  EXPECT_TRUE(dispatches().empty()) << "it may be at the first one still";
  now += 1s - 1ns;
  EXPECT_TRUE(dispatches().empty());
  now += 1ns;
  EXPECT_EQ(dispatches().size(), 1u);
}

TEST_F(routing_table_test, an_answer_frees_the_slots_of_overdue_jobs_that_were_sent_before_it) {
  table.up("w", {1}, placement::pool);  // depth 2
  admit(1, 0ns, 10ms);
  admit(2, 0ns, 1h);
  const auto sent = dispatches();
  ASSERT_EQ(sent.size(), 2u);
  now += 10ms;
  ASSERT_EQ(table.sweep(now).size(), 1u);
  EXPECT_TRUE(table.answered(sent[1], answer::result, now));
  admit(3);
  admit(4);
  EXPECT_EQ(dispatches().size(), 2u);
  EXPECT_FALSE(table.answered(sent[0], answer::result, now))
      << "it was only slow: nothing is counted twice";
  admit(5);
  EXPECT_TRUE(dispatches().empty());
}

TEST_F(routing_table_test, an_overdue_answer_frees_the_slot_of_its_job) {
  table.up("w", {1}, placement::detached);
  admit(1, 1ms, 10ms);
  const auto sent = dispatches().at(0);
  now += 10ms;
  ASSERT_EQ(table.sweep(now).size(), 1u);
  admit(2, 1ms, 1h);
  EXPECT_FALSE(table.answered(sent, answer::result, now));
  EXPECT_EQ(dispatches().size(), 1u);
}

TEST_F(routing_table_test, overdue_jobs_of_an_earlier_incarnation_take_no_slot_of_the_next) {
  table.up("w", {1}, placement::detached);
  admit(1, 1ms, 10ms);
  const auto sent = dispatches().at(0);
  table.up("w", {2}, placement::detached);
  now += 10ms;
  ASSERT_EQ(table.sweep(now).size(), 1u);
  admit(2, 1ms, 1h);
  EXPECT_EQ(dispatches().size(), 1u);
  EXPECT_EQ(table.lost(sent, loss::dropped, "", now), fate::superseded);
}

TEST_F(routing_table_test, content_that_was_poisonous_twice_is_rejected_for_the_quarantine_time) {
  routing_table strict{{.kills_limit = 1, .quarantine_time = 5min}};
  const content_hash content{7, 7};
  const auto admit_content = [&](content_hash hash) {
    return strict.admit({.id = {1}, .cost = 0ns, .deadline = now + 1s, .content = hash}, now)
        .verdict;
  };
  for (std::uint64_t incarnation = 1; incarnation <= 2; ++incarnation) {
    strict.up("w", {incarnation}, placement::pool);
    EXPECT_EQ(admit_content(content), admission::accepted);
    EXPECT_EQ(strict.lost(*strict.next(now), loss::crashed, "", now), fate::poisoned);
  }
  strict.up("w", {3}, placement::pool);
  EXPECT_EQ(admit_content(content), admission::quarantined);
  EXPECT_EQ(strict.counters().quarantined, 1u);
  EXPECT_EQ(admit_content({7, 8}), admission::accepted);
  EXPECT_EQ(admit_content({}), admission::accepted);
  now += 5min;
  EXPECT_EQ(admit_content(content), admission::accepted);
}

TEST_F(routing_table_test, jobs_queued_behind_a_crash_keep_their_order_and_are_not_blamed) {
  table.up("w", {1}, placement::pool);
  const auto killer = admit(1);
  const auto behind = admit(2);
  const auto waiting = admit(3);
  const auto sent = dispatches();
  EXPECT_EQ(table.lost(sent[0], loss::crashed, "", now), fate::parked);
  EXPECT_EQ(table.lost(sent[1], loss::dropped, "", now), fate::parked);
  EXPECT_TRUE(dispatches().empty());
  table.up("w", {2}, placement::pool);
  auto again = dispatches();
  ASSERT_EQ(again.size(), 2u);
  EXPECT_EQ(again[0].job, killer);
  EXPECT_EQ(again[1].job, behind);
  EXPECT_TRUE(table.answered(again[0], answer::result, now));
  EXPECT_EQ(dispatches().at(0).job, waiting);
  EXPECT_EQ(table.counters().reissued, 2u);
}

TEST_F(routing_table_test, the_pause_of_a_job_that_has_ended_causes_no_further_checks) {
  table.up("a", {1}, placement::pool);
  table.up("b", {1}, placement::pool);
  admit(1, 0ns, 500ms);
  admit(2, 0ns, 10s);
  const auto sent = dispatches();
  ASSERT_EQ(sent.size(), 2u);
  EXPECT_EQ(table.lost(sent[0], loss::crashed, "a bug", now), fate::parked);
  now += 500ms;
  EXPECT_EQ(table.sweep(now).size(), 1u);
  EXPECT_TRUE(dispatches().empty());
  EXPECT_GT(table.next_check(now), now);
}

TEST_F(routing_table_test, a_job_is_abandoned_after_the_maximum_number_of_attempts) {
  routing_table limited{{.attempts_limit = 3}};
  limited.up("w", {1}, placement::pool);
  (void)limited.admit({.id = {1}, .cost = 0ns, .deadline = now + 1h}, now);
  for (std::uint64_t incarnation = 2; incarnation <= 3; ++incarnation) {
    EXPECT_EQ(limited.lost(*limited.next(now), loss::dropped, "", now), fate::parked);
    limited.up("w", {incarnation}, placement::pool);
  }
  EXPECT_EQ(limited.lost(*limited.next(now), loss::dropped, "", now), fate::abandoned);
}

TEST_F(routing_table_test, sending_to_a_worker_that_has_already_ended_is_no_attempt) {
  routing_table limited{{.attempts_limit = 2}};
  limited.up("w", {1}, placement::pool);
  (void)limited.admit({.id = {1}, .cost = 0ns, .deadline = now + 1h}, now);
  for (int count = 0; count < 100; ++count) {
    now += 64ms;
    EXPECT_EQ(limited.lost(*limited.next(now), loss::dropped, "", now), fate::parked);
  }
  limited.up("w", {2}, placement::pool);
  EXPECT_TRUE(limited.answered(*limited.next(now), answer::result, now));
}

TEST_F(routing_table_test, without_workers_waiting_jobs_end_and_new_ones_are_rejected) {
  EXPECT_EQ(try_admit(), admission::accepted) << "before the first announcement jobs wait";
  table.up("stage/w", {1}, placement::detached);
  const auto sent = dispatches().at(0);
  const auto waits = admit(2);
  EXPECT_TRUE(table.supervisor_gone("sta").empty());
  EXPECT_EQ(table.supervisor_gone("stage"), std::vector{waits});
  EXPECT_EQ(try_admit(), admission::unavailable);
  EXPECT_EQ(table.lost(sent, loss::dropped, "", now), fate::abandoned);
  table.up("stage/w", {2}, placement::detached);
  EXPECT_EQ(try_admit(), admission::accepted) << "its supervisor was restarted";
}

TEST_F(routing_table_test, jobs_wait_for_a_worker_that_will_restart) {
  table.up("w", {1}, placement::pool);
  EXPECT_TRUE(table.down("w", {1}, true).empty());
  const auto waits = admit();
  EXPECT_TRUE(dispatches().empty());
  EXPECT_EQ(table.down("w", {1}, false), std::vector{waits});
}

TEST_F(routing_table_test, stop_ends_every_open_job_exactly_once) {
  table.up("w", {1}, placement::detached);
  const auto flies = admit(1);
  const auto sent = dispatches().at(0);
  const auto waits = admit(2);
  EXPECT_EQ(table.stop(), (std::vector{flies, waits}));
  EXPECT_FALSE(table.answered(sent, answer::result, now));
  EXPECT_EQ(try_admit(), admission::stopping);
  EXPECT_TRUE(table.stop().empty());
}

TEST_F(routing_table_test, a_recall_takes_only_the_later_jobs_of_the_same_incarnation) {
  table.up("w", {1}, placement::pool);
  admit();
  const auto before_restart = dispatches().at(0).attempt;
  table.up("w", {2}, placement::pool);
  admit();
  const auto later = admit();
  const auto kept = dispatches().at(0).attempt;
  EXPECT_TRUE(table.recall(before_restart).empty());
  EXPECT_EQ(table.recall(kept), std::vector{later});
  EXPECT_EQ(dispatches().at(0).job, later);
}

}  // namespace
}  // namespace troupe::routing
