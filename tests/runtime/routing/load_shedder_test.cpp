#include "runtime/routing/load_shedder.hpp"

#include <gtest/gtest.h>

namespace troupe::routing {
namespace {

using namespace std::chrono_literals;

/// Its jobs take 16 ms.
class a_load_shedder : public testing::Test {
 protected:
  a_load_shedder() {
    for (int count = 0; count < 32; ++count) shedder_.record_success(16ms, now_);
    EXPECT_FALSE(shedder_.rejects(1s, 0, 1, now_));
  }

  [[nodiscard]] job_record job_with(duration budget, duration left) const {
    job_record job;
    job.spec.deadline = now_ + left;
    job.arrival = job.spec.deadline - budget;
    return job;
  }
  bool miss(duration budget = 200ms, duration at_worker = 1ms) {
    job_record job = job_with(budget, 0s);
    job.attempts = 1;
    job.start_time = now_ - at_worker;
    return shedder_.record_miss(job, now_);
  }
  void miss_after(duration time, int count) {
    now_ += time;
    while (count-- > 0) miss();
  }
  bool sheds() { return shedder_.rejects(1s, 1000, 1, now_); }

  load_shedder shedder_;
  time_point now_ = time_point{} + 1h;
};

TEST_F(a_load_shedder, begins_when_the_queue_has_stood_for_half_a_second) {
  miss_after(500ms - 1ns, 10);
  EXPECT_FALSE(sheds());
  miss_after(1ns, 1);
  EXPECT_TRUE(sheds());
}

TEST_F(a_load_shedder, begins_with_the_third_miss) {
  miss_after(500ms, 2);
  EXPECT_FALSE(sheds());
  miss();
  EXPECT_TRUE(sheds());
}

TEST_F(a_load_shedder, ends_with_an_empty_queue_a_second_after_the_last_rejection) {
  miss_after(500ms, 3);
  EXPECT_FALSE(shedder_.rejects(1ns, 0, 1, now_ += 1s - 1ns));
  EXPECT_TRUE(sheds());
  EXPECT_FALSE(shedder_.rejects(1ns, 0, 1, now_ += 1s));
  EXPECT_FALSE(sheds());
}

TEST_F(a_load_shedder, accepts_a_job_with_time_for_the_queue_and_for_itself_despite_one_long_run) {
  shedder_.record_success(1min, now_);
  miss_after(500ms, 3);
  EXPECT_FALSE(shedder_.rejects(170ms + 24ms, 19, 2, now_));
  EXPECT_TRUE(shedder_.rejects(170ms + 24ms - 1ns, 19, 2, now_));
}

TEST_F(a_load_shedder, drops_no_job_that_has_half_of_its_time_or_was_begun) {
  miss_after(500ms, 3);
  EXPECT_FALSE(shedder_.drops(job_with(10ms, 5ms), now_));
  job_record late = job_with(10ms, 5ms - 1ns);
  EXPECT_TRUE(shedder_.drops(late, now_));
  late.start_time = late.arrival;
  EXPECT_FALSE(shedder_.drops(late, now_));
}

TEST_F(a_load_shedder, leaves_jobs_more_time_when_they_have_become_slower) {
  miss_after(500ms, 3);
  EXPECT_FALSE(shedder_.drops(job_with(1s, 24ms), now_));
  miss(1s, 24ms);
  EXPECT_TRUE(shedder_.drops(job_with(1s, 48ms - 1ns), now_));
  EXPECT_FALSE(shedder_.drops(job_with(1s, 48ms), now_));
}

TEST_F(a_load_shedder, excuses_the_workers_for_a_short_deadline_and_a_long_queue) {
  EXPECT_TRUE(miss(16ms - 1ns, 16ms - 1ns));
  EXPECT_FALSE(miss(16ms, 16ms));
  EXPECT_TRUE(miss(200ms, 100ms));
  EXPECT_FALSE(miss(200ms, 100ms + 1ns));
}

TEST_F(a_load_shedder, learns_from_callers_that_leave_how_long_they_wait) {
  now_ += 500ms;
  for (const duration waited : {300ms, 400ms, 1ms, 450ms}) {
    EXPECT_FALSE(sheds());
    shedder_.record_cancellation(job_with(10s, 10s - waited), now_);
  }
  EXPECT_TRUE(sheds());
  EXPECT_EQ(shedder_.patience(10s), 400ms);
}

TEST_F(a_load_shedder, limits_running_jobs_when_they_have_grown_slow_but_not_in_an_outage) {
  job_record late = job_with(1s, 0s);
  late.start_time = late.arrival;
  for (int count = 0; count < 10; ++count) shedder_.record_late_run(late, 1, false, now_);
  EXPECT_TRUE(shedder_.may_start(1000, 0, now_));
  for (const duration time : {700ms, 800ms, 900ms}) shedder_.record_success(time, now_);
  shedder_.record_late_run(late, 1, false, now_);
  EXPECT_FALSE(shedder_.may_start(1000, 0, now_));
}

TEST_F(a_load_shedder, ends_when_the_workers_have_been_idle) {
  miss_after(500ms, 3);
  EXPECT_FALSE(shedder_.rejects(1s, 0, 0, now_));
  EXPECT_FALSE(sheds());
}

TEST_F(a_load_shedder, remembers_how_many_jobs_can_run_at_once) {
  miss_after(500ms, 3);
  EXPECT_FALSE(shedder_.rejects(1s, 1, 64, now_));
  EXPECT_FALSE(sheds());
}

TEST_F(a_load_shedder, excuses_no_outage_with_a_few_long_runs_of_the_past) {
  for (int count = 0; count < 2; ++count) shedder_.record_success(2s, now_);
  now_ += 16s + 1ns;
  EXPECT_FALSE(miss(1s, 1s));
  EXPECT_TRUE(miss(15ms, 15ms));
}

TEST_F(a_load_shedder, does_not_take_workers_that_finish_nothing_for_overloaded) {
  miss_after(1s + 1ns, 10);
  EXPECT_FALSE(miss());
  EXPECT_FALSE(sheds());
}

}  // namespace
}  // namespace troupe::routing
