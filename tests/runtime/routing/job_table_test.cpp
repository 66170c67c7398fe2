#include "runtime/routing/job_table.hpp"

#include <gtest/gtest.h>

#include <stdexcept>
#include <utility>
#include <vector>

namespace troupe::routing {
namespace {

using namespace std::chrono_literals;

constexpr time_point begin = time_point{} + 1h;
constexpr attempt first{.worker = 0, .incarnation = {1}, .sequence = 1};
constexpr attempt second{.worker = 1, .incarnation = {1}, .sequence = 2};

class job_table_test : public ::testing::Test {
 protected:
  job_key add(duration budget = 1s) {
    return jobs.add({.id = {1}, .cost = 0ns, .deadline = begin + budget}, placement::pool).key;
  }

  job_table jobs;
};

TEST_F(job_table_test, the_key_of_an_ended_job_does_not_find_the_next_job_at_its_index) {
  const auto ended = add();
  jobs.remove(ended);
  const auto next = add();
  EXPECT_EQ(next.index, ended.index);
  EXPECT_EQ(jobs.find(ended), nullptr);
  ASSERT_NE(jobs.find(next), nullptr);
  EXPECT_LT(ended, next);
}

TEST_F(job_table_test, a_job_ends_only_once) {
  const auto key = add();
  jobs.remove(key);
  EXPECT_THROW(jobs.remove(key), std::logic_error);
  EXPECT_EQ(jobs.open(), 0U);
  EXPECT_EQ(jobs.waiting(), 0U);
}

TEST_F(job_table_test, a_job_waits_until_it_starts_and_after_it_has_lost_its_attempt) {
  auto& job = *jobs.find(add());
  EXPECT_EQ(jobs.waiting_jobs(), std::vector{job.key});
  jobs.start(job, first, begin);
  EXPECT_EQ(jobs.waiting(), 0U);
  EXPECT_TRUE(jobs.waiting_jobs().empty());
  EXPECT_EQ(jobs.open_jobs(), std::vector{job.key});
  EXPECT_THROW(jobs.start(job, second, begin), std::logic_error);
  jobs.drop_attempt(job, first);
  EXPECT_EQ(jobs.waiting(), 1U);
  EXPECT_EQ(job.attempts, 1U);
}

TEST_F(job_table_test, a_hedged_job_continues_with_the_attempt_that_is_left) {
  for (const auto& [lost, left] : {std::pair{first, second}, std::pair{second, first}}) {
    auto& job = *jobs.find(add());
    jobs.start(job, first, begin);
    job.hedge = second;
    jobs.drop_attempt(job, lost);
    EXPECT_EQ(job.primary, left);
    EXPECT_FALSE(job.hedge);
    EXPECT_FALSE(job.is_waiting());
    EXPECT_THROW(jobs.drop_attempt(job, lost), std::logic_error) << "it was dropped before";
  }
}

TEST_F(job_table_test, jobs_expire_exactly_at_their_deadline) {
  const auto late = add(20ms);
  const auto early = add(10ms);
  EXPECT_EQ(jobs.next_deadline(), begin + 10ms);
  EXPECT_TRUE(jobs.expired(begin + 10ms - 1ns).empty());
  EXPECT_EQ(jobs.expired(begin + 10ms), std::vector{early});
  jobs.remove(early);
  EXPECT_EQ(jobs.next_deadline(), begin + 20ms);
  EXPECT_EQ(jobs.expired(begin + 20ms), std::vector{late});
}

TEST(a_large_job_table, finds_each_job_at_its_deadline_and_by_its_attempt) {
  constexpr std::uint64_t count = 1000;
  const auto time_of = [](std::uint64_t rank) {
    return time_point{} + std::chrono::seconds(rank + 1);
  };
  job_table jobs;
  std::vector<job_key> by_rank(count);
  for (std::uint64_t number = 0; number < count; ++number) {
    const std::uint64_t rank = number * 377 % count;
    by_rank[rank] = jobs.add({.id = {number}, .deadline = time_of(rank)}, placement::pool).key;
  }
  for (std::uint64_t rank = 0; rank < count; ++rank) {
    jobs.start(*jobs.find(by_rank[rank]), {0, {1}, rank + 1}, {});
    ASSERT_EQ(jobs.sent_after({0, {1}, rank}), std::vector{by_rank[rank]});
  }
  for (std::uint64_t rank = 0; rank < count; ++rank) {
    ASSERT_EQ(jobs.next_deadline(), time_of(rank));
    ASSERT_EQ(jobs.expired(time_of(rank)), std::vector{by_rank[rank]});
    jobs.remove(by_rank[rank]);
  }
}

TEST(a_hedge, is_found_by_its_own_attempt_once_it_is_the_primary_one) {
  job_table jobs;
  job_record& job = jobs.add({}, placement::detached);
  jobs.start(job, {0, {1}, 1}, {});
  job.hedge = {1, {1}, 3};
  jobs.drop_attempt(job, {0, {1}, 1});
  EXPECT_EQ(jobs.sent_after({1, {1}, 2}), std::vector{job.key});
}

}  // namespace
}  // namespace troupe::routing
