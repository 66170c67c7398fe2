#include <gtest/gtest.h>

#include <functional>
#include <set>

#include "runtime/routing/worker_set.hpp"

namespace troupe::routing {
namespace {

using namespace std::chrono_literals;

/// Four workers that get one job at a time.
class outlier_ejection : public testing::Test, private worker_monitor {
 protected:
  using indexes = std::set<worker_index>;

  outlier_ejection() {
    workers_.watch_by(*this, 1);
    for (const char* path : {"a", "b", "c", "d"}) workers_.up(path, {1}, placement::pool);
  }

  /// Returns the number of bad jobs. These take `slow_time_`, or else fail.
  int send(int jobs, const std::function<bool(worker_index)>& is_bad) {
    using enum outlier_detector::outcome;
    int bad_jobs = 0;
    while (jobs-- > 0) {
      const attempt sent = workers_.assign(workers_.least_loaded(placement::pool, now_).value());
      workers_.record_start(sent, now_);
      workers_.release(sent);
      const bool was_bad = is_bad(sent.worker);
      workers_.record_end(sent, was_bad && slow_time_ == 0s ? failure : success,
                          was_bad ? slow_time_ : 1ms, now_);
      bad_jobs += was_bad ? 1 : 0;
    }
    return bad_jobs;
  }
  static bool first(worker_index worker) { return worker == 0; }
  static bool none(worker_index /*worker*/) { return false; }

  worker_set workers_{{.pool = 1}};
  indexes ejected_;
  duration slow_time_{0};
  time_point now_ = time_point{} + 1h;

 private:
  bool is_busy(worker_index /*worker*/, time_point /*now*/) override { return false; }
  void set_ejected(worker_index worker, bool is_ejected) override {
    EXPECT_TRUE(is_ejected ? ejected_.insert(worker).second : ejected_.erase(worker) == 1);
  }
};

TEST_F(outlier_ejection, costs_six_failures) {
  EXPECT_EQ(send(1000, first), 6) << "four strikes and two probes";
  EXPECT_EQ(ejected_, indexes{0});
}

TEST_F(outlier_ejection, finds_a_worker_that_fails_half_of_its_jobs) {
  std::mt19937 random(1);
  send(500, [&](worker_index worker) { return worker == 0 && random() % 2 == 0; });
  EXPECT_EQ(ejected_, indexes{0});
}

TEST_F(outlier_ejection, finds_a_slow_worker_but_not_within_20_ms) {
  send(10, none);
  slow_time_ = 20ms;
  send(100, first);
  EXPECT_EQ(ejected_, indexes{});
  send(100, none);
  slow_time_ = 30ms;
  send(100, first);
  EXPECT_EQ(ejected_, indexes{0});
}

TEST_F(outlier_ejection, keeps_a_slow_worker_for_urgent_jobs) {
  send(10, none);
  slow_time_ = 1s;
  send(100, first);
  for (const worker_index other : {1U, 2U, 3U}) workers_.assign(other);
  EXPECT_EQ(workers_.least_loaded(placement::pool, now_), std::nullopt);
  EXPECT_EQ(workers_.least_loaded(placement::pool, now_, true), 0);
}

TEST_F(outlier_ejection, leaves_half_of_the_workers) {
  send(1000, [](worker_index worker) { return worker < 3; });
  EXPECT_EQ(ejected_.size(), 2);
  EXPECT_FALSE(ejected_.contains(3));
}

TEST_F(outlier_ejection, probes_with_one_job_after_a_pause_that_doubles) {
  send(1000, first);
  for (const duration pause : {5s, 10s, 20s, 40s, 60s, 60s}) {
    now_ += pause - 1ns;
    EXPECT_EQ(send(10, first), 0);
    now_ += 1ns;
    EXPECT_EQ(send(10, first), 1);
  }
  now_ += 60s;
  send(1, none);
  EXPECT_EQ(ejected_, indexes{});
  EXPECT_TRUE(workers_.are_all_healthy());
}

TEST_F(outlier_ejection, ends_with_a_new_process_or_incarnation) {
  send(1000, first);
  ASSERT_EQ(ejected_, indexes{0});
  workers_.up("a", {1}, placement::pool);
  EXPECT_EQ(ejected_, indexes{});
  send(1000, first);
  workers_.up("a", {2}, placement::pool);
  EXPECT_TRUE(workers_.are_all_healthy());
}

TEST_F(outlier_ejection, spares_all_if_requests_fail_at_random) {
  for (unsigned percent = 10; percent <= 100; percent += 10) {
    std::mt19937 random(percent);
    send(10'000, [&](worker_index /*worker*/) { return random() % 100 < percent; });
    ASSERT_EQ(ejected_, indexes{}) << "percent and seed " << percent;
  }
}

TEST_F(outlier_ejection, spares_all_if_requests_fail_in_a_rhythm) {
  for (const int bad : {1, 2, 3, 4, 5, 50}) {
    for (const int good : {1, 2, 3, 4, 5, 50}) {
      send(2000, [&, count = 0](worker_index /*worker*/) mutable {
        return count++ % (bad + good) < bad;
      });
      ASSERT_EQ(ejected_, indexes{}) << bad << " bad ones, then " << good << " good ones";
    }
  }
}

}  // namespace
}  // namespace troupe::routing
