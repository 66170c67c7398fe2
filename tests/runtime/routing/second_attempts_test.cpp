// Retries and hedges of a routing table. Both are charged to the same budget.

#include <gtest/gtest.h>

#include <random>

#include "runtime/routing/routing_table.hpp"

namespace troupe::routing {
namespace {

using namespace std::chrono_literals;
using fate = routing_table::fate;
using loss = routing_table::loss;

constexpr auto result = routing_table::answer::result;
constexpr time_point begin = time_point{} + 1h;
constexpr duration cost = 2ms;  // of every job here

class second_attempts_test : public ::testing::Test {
 protected:
  explicit second_attempts_test(resilience::retry_budget::options budget = {0.1, 0.05, 10}) {
    routing_options rules;
    rules.detached_depth = 1;
    rules.kills_limit = 1000;
    rules.attempts_limit = 1000;
    rules.waiting_limit = 100'000;
    rules.retries = budget;
    table.emplace(rules);
    first = table->up("a", {1}, placement::detached);
    second = table->up("b", {1}, placement::detached);
  }

  dispatch send(bool hedge = true) {
    const auto [verdict, job] = table->admit(
        {.id = {1}, .cost = cost, .deadline = now + 1s, .content = {}, .hedge = hedge}, now);
    EXPECT_EQ(verdict, routing_table::admission::accepted);
    const auto sent = table->next(now);
    EXPECT_TRUE(sent);
    return sent.value_or(dispatch{});
  }

  void answer(const dispatch& sent) { EXPECT_TRUE(table->answered(sent, result, now)); }

  // Runs jobs that by default take as long as predicted, so that the table can estimate when a job
  // is slow.
  void learn(int jobs = 64, duration elapsed = cost) {
    for (int i = 0; i < jobs; ++i) {
      const auto sent = send();
      now += elapsed;
      answer(sent);
    }
    now += 3s;
    const auto sent = send();
    now += elapsed;
    answer(sent);
  }

  std::optional<routing_table> table;
  worker_index first = 0;
  worker_index second = 0;
  time_point now = begin;
  std::uint64_t incarnation = 1;
};

TEST_F(second_attempts_test, a_stage_that_always_crashes_gets_at_most_ten_percent_more_attempts) {
  std::uint64_t offered = 0;
  std::uint64_t attempts = 0;
  std::uint64_t answered = 0;
  for (; now < begin + 60s; now += 10ms) {  // 100 a second
    ASSERT_EQ(table->admit({.id = {++offered}, .cost = cost, .deadline = now + 1s}, now).verdict,
              routing_table::admission::accepted);
    while (const auto sent = table->next(now)) {
      ++attempts;
      const auto job_fate = table->lost(*sent, loss::crashed, "always", now);
      if (job_fate == fate::not_retried) ++answered;
      table->up("a", {++incarnation}, placement::detached);
      table->up("b", {incarnation}, placement::detached);
    }
  }
  EXPECT_LE(static_cast<double>(attempts), 1.1 * static_cast<double>(offered));
  EXPECT_EQ(answered + table->waiting(), offered);
  EXPECT_EQ(table->counters().not_retried, answered);
}

TEST_F(second_attempts_test, jobs_queued_behind_a_crash_are_sent_again_without_a_budget) {
  const auto sent = send();
  table->up("a", {2}, placement::detached);
  for (int i = 0; i < 10; ++i) {
    EXPECT_EQ(table->lost(i == 0 ? sent : *table->next(now), loss::dropped, "behind", now),
              fate::parked);
    now += 50ms;
    table->up("a", {static_cast<std::uint64_t>(3 + i)}, placement::detached);
  }
}

TEST_F(second_attempts_test, a_job_is_hedged_as_soon_as_it_takes_longer_than_estimated) {
  learn();
  const auto sent = send();
  EXPECT_LE(table->next_check(now), now + cost);
  now += cost - 1ns;
  EXPECT_FALSE(table->next_hedge(now));
  now += 1ns;
  const auto hedge = table->next_hedge(now);
  ASSERT_TRUE(hedge);
  EXPECT_EQ(hedge->job, sent.job);
  EXPECT_NE(hedge->attempt.worker, sent.attempt.worker);
  EXPECT_FALSE(table->next_hedge(now + 1s)) << "one extra attempt";
}

TEST_F(second_attempts_test, the_first_answer_counts_and_the_other_is_late) {
  learn();
  const auto sent = send();
  const auto hedge = table->next_hedge(now + 1s);
  ASSERT_TRUE(hedge);
  EXPECT_TRUE(table->answered(*hedge, result, now));
  EXPECT_FALSE(table->answered(sent, result, now));
  EXPECT_EQ(table->counters().hedges_won, 1U);
  EXPECT_EQ(table->counters().late, 1U);
  EXPECT_EQ(table->open(), 0U);
  // Both slots are free again.
  static_cast<void>(send());
  static_cast<void>(send());
}

TEST_F(second_attempts_test, the_slower_worker_keeps_its_slot_until_it_answers) {
  learn();
  static_cast<void>(send());
  const auto hedge = table->next_hedge(now + 1s);
  ASSERT_TRUE(hedge);
  EXPECT_TRUE(table->answered(*hedge, result, now));
  EXPECT_EQ(send().attempt.worker, hedge->attempt.worker);
  ASSERT_EQ(table->admit({.id = {9}, .cost = cost, .deadline = now + 1s}, now).verdict,
            routing_table::admission::accepted);
  EXPECT_FALSE(table->next(now)) << "the slow one is still busy";
}

TEST_F(second_attempts_test, when_one_of_two_workers_dies_the_other_continues) {
  for (const bool first_dies : {true, false}) {
    learn();
    const auto sent = send();
    const auto hedge = table->next_hedge(now + 1s);
    ASSERT_TRUE(hedge);
    const auto& dead = first_dies ? sent : *hedge;
    const auto& alive = first_dies ? *hedge : sent;
    EXPECT_EQ(table->lost(dead, loss::crashed, "died", now), fate::superseded);
    EXPECT_TRUE(table->is_open(sent.job));
    EXPECT_TRUE(table->answered(alive, result, now));
    now += 20s;
    table->up("a", {++incarnation + 1}, placement::detached);
    table->up("b", {incarnation + 1}, placement::detached);
  }
}

TEST_F(second_attempts_test, a_hedged_job_expires_exactly_once) {
  learn();
  const auto sent = send();
  ASSERT_TRUE(table->next_hedge(now + 500ms));
  EXPECT_EQ(table->sweep(now + 1s), std::vector{sent.job});
  EXPECT_TRUE(table->sweep(now + 2s).empty());
  EXPECT_EQ(table->counters().expired, 1U);
}

TEST_F(second_attempts_test, a_job_is_hedged_only_if_it_allows_that_and_a_worker_is_idle) {
  learn();
  static_cast<void>(send(false));
  EXPECT_FALSE(table->next_hedge(now + 500ms));
  static_cast<void>(send(true));
  EXPECT_FALSE(table->next_hedge(now + 900ms)) << "the other one is busy";
}

TEST_F(second_attempts_test, hedges_stay_within_five_percent_of_the_jobs) {
  learn(200);
  std::uint64_t jobs = 0;
  for (const auto end = now + 30s; now < end; now += 10ms) {
    const auto sent = send();
    ++jobs;
    const auto hedge = table->next_hedge(now + 5ms);
    EXPECT_TRUE(table->answered(sent, result, now));
    if (hedge) {
      EXPECT_FALSE(table->answered(*hedge, result, now));
    }
  }
  EXPECT_GT(table->counters().hedged, jobs / 25);
  EXPECT_LE(table->counters().hedged, jobs / 20 + 10);
}

TEST_F(second_attempts_test, errors_and_jobs_that_are_never_hedged_do_not_change_the_estimate) {
  for (int i = 0; i < 40; ++i) {
    EXPECT_TRUE(table->answered(send(), routing_table::answer::error, now));
    answer(send(false));
  }
  static_cast<void>(send());
  EXPECT_FALSE(table->next_hedge(now + 500ms));
}

TEST_F(second_attempts_test, a_job_that_is_cheap_enough_for_the_pool_is_not_hedged) {
  learn();
  ASSERT_EQ(table->admit({.id = {1}, .deadline = now + 1s, .hedge = true}, now).verdict,
            routing_table::admission::accepted);
  ASSERT_TRUE(table->next(now));
  EXPECT_FALSE(table->next_hedge(now + 500ms));
}

TEST_F(second_attempts_test, a_job_that_was_sent_again_is_slow_only_from_its_new_start) {
  learn();
  EXPECT_EQ(table->lost(send(), loss::dropped, "", now), fate::parked);
  table->up("a", {2}, placement::detached);
  now += 1ms;
  ASSERT_TRUE(table->next(now));
  EXPECT_FALSE(table->next_hedge(now + cost - 1ns));
  EXPECT_TRUE(table->next_hedge(now + cost));
}

TEST_F(second_attempts_test, a_job_that_finds_no_idle_worker_is_no_hedge_and_hides_no_other) {
  learn();
  const auto answered = send();
  const auto slow = send();
  EXPECT_FALSE(table->next_hedge(now + cost));
  answer(answered);
  answer(slow);
  answer(send());
  now += 1ns;
  const auto last = send();
  EXPECT_EQ(table->next_hedge(now + cost).value().job, last.job);
  EXPECT_EQ(table->counters().hedged, 1U);
}

TEST_F(second_attempts_test, a_hedge_that_loses_keeps_its_slot_until_it_answers) {
  learn();
  const auto sent = send();
  const auto hedge = table->next_hedge(now + cost).value();
  EXPECT_EQ(table->slots_in_use(), 2U);
  answer(sent);
  EXPECT_EQ(table->slots_in_use(), 0U);
  EXPECT_EQ(table->counters().hedges_won, 0U);
  static_cast<void>(send());
  static_cast<void>(table->admit({.id = {1}, .cost = cost, .deadline = now + 1s}, now));
  EXPECT_FALSE(table->next(now));
  EXPECT_FALSE(table->answered(hedge, result, now));
  EXPECT_TRUE(table->next(now));
}

TEST_F(second_attempts_test, a_job_waits_again_if_both_its_workers_had_already_ended) {
  learn();
  EXPECT_EQ(table->lost(send(false), loss::dropped, "", now), fate::parked);
  EXPECT_EQ(table->lost(table->next(now).value(), loss::dropped, "", now), fate::parked);
  now += 1s;
  ASSERT_EQ(table->sweep(now).size(), 1U);
  const auto sent = send();
  const auto hedge = table->next_hedge(now + cost).value();
  EXPECT_EQ(table->lost(sent, loss::dropped, "", now), fate::superseded);
  EXPECT_EQ(table->lost(hedge, loss::dropped, "", now), fate::parked);
}

}  // namespace
}  // namespace troupe::routing
