#include "actors/apps/discovery/coordinator/cached_answer.hpp"
#include "tests/actors/apps/discovery/coordinator/coordinator_fixture.hpp"

namespace troupe::test {
namespace {

class late_answers : public coordinator_test {
 protected:
  void partial_in_time(std::uint64_t id = 1) {
    stages_->hangs = {stage_id::grammar};
    const auto reply = send(job(id));
    stages_->hangs.clear();
    advance(100ms);
    ASSERT_TRUE(reply->value);
    EXPECT_TRUE((*reply->value)->partial);
  }
};

TEST_F(late_answers, are_completed_in_the_background_for_the_cache) {
  rules_.background_completion_time = 1s;
  start();
  partial_in_time();
  ASSERT_EQ(cache_->inserts.size(), 1U);
  EXPECT_FALSE(cache_->inserts[0].result->partial);
  EXPECT_EQ(cache_->inserts[0].result->budget, 1s);
  ASSERT_TRUE(cache_->entry);
  const auto again = send(job(2));
  ASSERT_TRUE(again->value);
  EXPECT_TRUE((*again->value)->from_cache);
}

TEST_F(late_answers, are_not_completed_if_that_is_switched_off) {
  start();
  partial_in_time();
  EXPECT_TRUE(cache_->inserts.empty());
}

TEST_F(late_answers, are_not_tried_twice_in_a_row) {
  rules_.background_completion_time = 200ms;
  start();
  stages_->hangs = {stage_id::grammar};
  send(job(1));
  advance(100ms);
  const auto job_count = stages_->jobs.size();
  advance(200ms);
  send(job(2));
  advance(100ms);
  EXPECT_EQ(stages_->jobs.size(), job_count + 3) << "statistics, grammar, classifier of the second";
  EXPECT_TRUE(cache_->inserts.empty());
}

TEST_F(late_answers, are_not_completed_if_half_of_the_limit_is_in_use_or_a_stage_failed) {
  rules_.background_completion_time = 1s;
  max_running_ = 2;
  start();
  stages_->hangs = {stage_id::grammar};
  auto long_job = job(1, 10s);
  long_job.request.seed = 1;
  send(long_job);
  partial_in_time(2);
  EXPECT_TRUE(cache_->inserts.empty());
  advance(10s);
  cache_->inserts.clear();
  stages_->rejection = error{errc::unavailable, "nobody is there"};
  send(job(3));
  advance(100ms);
  EXPECT_TRUE(cache_->inserts.empty());
}

TEST_F(late_answers, are_completed_again_after_their_entry_has_left_the_cache) {
  rules_.background_completion_time = 1s;
  start();
  partial_in_time(1);
  cache_->entry.reset();
  partial_in_time(2);
  EXPECT_EQ(cache_->inserts.size(), 2U);
  EXPECT_EQ(cache_->lookups.size(), 2U) << "the completions look up nothing";
}

TEST_F(late_answers, are_not_completed_if_no_cache_would_keep_them) {
  rules_.background_completion_time = 1s;
  start();
  stages_->hangs = {stage_id::grammar};
  auto uncached = job(1);
  uncached.request.use_cache = false;
  send(uncached);
  advance(100ms);
  caf::anon_send(coordinator_, cache_route{0, {}});
  partial_in_time(2);
  EXPECT_EQ(jobs_of(stage_id::grammar).size(), 2U);
}

TEST_F(late_answers, of_a_revalidation_are_completed_without_its_flight) {
  rules_.background_completion_time = 200ms;
  start();
  stages_->hangs = {stage_id::grammar};
  auto revalidation = job();
  revalidation.cache_ticket = 9;
  send(revalidation);
  advance(1s);
  EXPECT_EQ(jobs_of(stage_id::grammar).size(), 2U);
  EXPECT_EQ(cache_->abandoned.size(), 1U);
}

TEST_F(late_answers, in_mode_fast_are_not_cached_but_completed_in_the_requested_mode) {
  rules_.background_completion_time = 10ms;  // a request with fallbacks would choose FAST again
  start();
  use_large_input();
  auto accurate = job(1, 15ms);
  accurate.request.mode = quality_mode::accurate;
  EXPECT_EQ(send(accurate)->value.value()->fallback_used, fallback::fast);
  EXPECT_EQ(jobs_of(stage_id::grammar).at(0).mode, quality_mode::fast);
  EXPECT_EQ(jobs_of(stage_id::grammar).at(1).mode, quality_mode::accurate);
  ASSERT_EQ(cache_->inserts.size(), 1U);
  EXPECT_EQ(cache_->inserts[0].result->budget, 10ms);
}

TEST_F(late_answers, are_still_completed_after_a_completion_was_rejected) {
  rules_.background_completion_time = 1s;
  start(1, 1);
  stages_->hangs = {stage_id::grammar};
  send(job(1));
  advance(97ms);
  // The second request arrives between the deadline of the first and its completion.
  scheduler().clock().trigger_timeout();
  auto second = job(2);
  second.request.seed = 1;
  caf::anon_send(coordinator_, second);
  settle();
  stages_->hangs.clear();
  advance(100ms);
  ASSERT_EQ(cache_->inserts.size(), 1U);
  EXPECT_EQ(cache_->inserts[0].result->id, request_id{2});
}

}  // namespace
}  // namespace troupe::test
