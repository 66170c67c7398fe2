#include "tests/actors/apps/discovery/coordinator/coordinator_fixture.hpp"

namespace troupe::test {
namespace {

class coordinator_metrics_test : public coordinator_test {
 protected:
  double answered() const { return metrics_.value_of("troupe_request_seconds_count"); }
  double open_count() const { return metrics_.value_of("troupe_requests_open coordinator=c"); }
};

TEST_F(coordinator_metrics_test, show_the_time_until_the_answer_and_the_wait_before_the_work) {
  max_running_ = 1;
  start(0);
  stages_->hangs = {stage_id::grammar};
  send(job(1, 1s));
  advance(10ms);
  send(job(2, 1s));
  send(job(3, 20ms));  // fails after 19.5 ms in the queue
  advance(30ms);
  resume_stages();
  advance(100ms);
  EXPECT_EQ(answered(), 3);
  EXPECT_DOUBLE_EQ(metrics_.value_of("troupe_request_seconds_sum"), 0.04 + 0.03 + 0.0195);
  EXPECT_EQ(metrics_.value_of("troupe_queue_wait_seconds_count"), 2);
  EXPECT_DOUBLE_EQ(metrics_.value_of("troupe_queue_wait_seconds_sum"), 0.03);
}

TEST_F(coordinator_metrics_test, are_published_every_100_ms_and_when_the_last_request_has_ended) {
  start(0);
  stages_->hangs = {stage_id::grammar};
  send(job(1, 250ms));
  advance(100ms);
  EXPECT_EQ(open_count(), 1);
  send(job(2, 150ms));
  advance(100ms - 1ns);
  EXPECT_EQ(open_count(), 1);
  advance(1ns);
  EXPECT_EQ(open_count(), 2);
  advance(50ms);
  EXPECT_EQ(open_count(), 0);
  EXPECT_EQ(answered(), 2);
}

TEST_F(coordinator_metrics_test, are_published_while_requests_only_wait_for_the_cache) {
  start();
  cache_->hangs = true;
  send(job(1, 10s));
  advance(100ms);
  EXPECT_EQ(open_count(), 1);
}

TEST_F(coordinator_metrics_test, count_a_request_that_was_rejected_at_once_100_ms_later) {
  start(0);
  ASSERT_EQ(send(job(1, 1us))->code(), errc::deadline_exceeded);
  advance(100ms - 1ns);
  EXPECT_EQ(answered(), 0);
  advance(1ns);
  EXPECT_EQ(answered(), 1);
}

TEST_F(coordinator_metrics_test, do_not_count_work_for_the_cache) {
  start();
  auto revalidation = job();
  revalidation.cache_ticket = 9;
  ASSERT_TRUE(send(revalidation)->value);
  advance(100ms);
  EXPECT_TRUE(metrics_.samples().empty());
}

TEST_F(coordinator_metrics_test, are_published_when_the_coordinator_is_killed) {
  start(0);
  stages_->hangs = {stage_id::grammar};
  send(job(1, 10s));
  advance(100ms);
  stages_->hangs.clear();
  send(job(2));
  caf::anon_send_exit(coordinator_, caf::exit_reason::kill);
  settle();
  EXPECT_EQ(answered(), 1);
  EXPECT_EQ(open_count(), 0);
}

TEST(discovery_metrics, each_duration_is_published_once_in_the_first_bucket_that_holds_it) {
  prometheus::Registry registry;
  discovery::discovery_metrics metrics(registry, "c");
  for (const duration elapsed : std::initializer_list<duration>{5us, 5001ns, 60s, 61s}) {
    metrics.answered(elapsed);
    metrics.flush(0);
  }
  const auto families = registry.Collect();
  const auto family = std::ranges::find(families, std::string("troupe_request_seconds"),
                                        &prometheus::MetricFamily::name);
  ASSERT_NE(family, families.end());
  const auto& histogram = family->metric.at(0).histogram;
  std::vector<std::uint64_t> counts;
  for (const auto& bucket : histogram.bucket) counts.push_back(bucket.cumulative_count);
  std::vector<std::uint64_t> expected(25, 2);
  expected[0] = 1;
  expected[23] = 3;
  expected[24] = 4;
  EXPECT_EQ(counts, expected);
  EXPECT_DOUBLE_EQ(histogram.sample_sum, 121.000'010'001);
}

}  // namespace
}  // namespace troupe::test
