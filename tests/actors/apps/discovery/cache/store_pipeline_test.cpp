#include <troupe/cache/store_pipeline.hpp>

#include <gtest/gtest.h>

namespace troupe::cache {
namespace {

using namespace std::chrono_literals;
using rejection = store_pipeline::rejection;

constexpr time_point start{};

store_pipeline::options limits() {
  store_pipeline::options out;
  out.timeout = 5ms;
  out.calls = 3;
  out.bytes = 100;
  out.stuck_after = 1s;
  out.breaker.minimum_calls = 4;
  out.breaker.open_time = 500ms;
  out.breaker.probes = 1;
  return out;
}

TEST(store_pipeline, rejects_calls_before_it_is_connected) {
  store_pipeline pipeline(limits());
  EXPECT_EQ(pipeline.begin(1, start).reason, rejection::not_connected);
  pipeline.connected();
  EXPECT_NE(pipeline.begin(1, start).call, 0U);
}

TEST(store_pipeline, is_bounded_in_calls_and_in_bytes) {
  store_pipeline pipeline(limits());
  pipeline.connected();
  EXPECT_EQ(pipeline.begin(101, start).reason, rejection::full);
  const auto first = pipeline.begin(100, start);
  EXPECT_EQ(pipeline.begin(1, start).reason, rejection::full);
  EXPECT_TRUE(pipeline.end(first.call, true, start));
  for (int i = 0; i < 3; ++i) EXPECT_NE(pipeline.begin(1, start).call, 0U);
  EXPECT_EQ(pipeline.begin(1, start).reason, rejection::full);
}

TEST(store_pipeline, a_call_times_out_exactly_at_its_timeout_and_still_counts) {
  store_pipeline pipeline(limits());
  pipeline.connected();
  const auto call = pipeline.begin(1, start);
  EXPECT_EQ(pipeline.next_due(), start + 5ms);
  EXPECT_TRUE(pipeline.overdue(start + 5ms - 1ns).empty());
  EXPECT_EQ(pipeline.overdue(start + 5ms), std::vector<std::uint64_t>{call.call});
  EXPECT_TRUE(pipeline.overdue(start + 6ms).empty()) << "each once";
  EXPECT_EQ(pipeline.in_flight(), 1U);
  EXPECT_FALSE(pipeline.end(call.call, true, start + 7ms)) << "it has been answered";
  EXPECT_EQ(pipeline.in_flight(), 0U);
}

TEST(store_pipeline, a_stall_opens_the_breaker_and_a_probe_closes_it) {
  auto rules = limits();
  rules.calls = 100;
  store_pipeline pipeline(rules);
  pipeline.connected();
  for (int i = 0; i < 4; ++i) EXPECT_NE(pipeline.begin(1, start).call, 0U);
  EXPECT_EQ(pipeline.overdue(start + 5ms).size(), 4U);
  EXPECT_EQ(pipeline.begin(1, start + 6ms).reason, rejection::open);
  const auto probe = pipeline.begin(1, start + 506ms);
  ASSERT_NE(probe.call, 0U);
  EXPECT_EQ(pipeline.begin(1, start + 506ms).reason, rejection::open) << "one probe";
  EXPECT_TRUE(pipeline.end(probe.call, true, start + 507ms));
  EXPECT_NE(pipeline.begin(1, start + 507ms).call, 0U);
}

TEST(store_pipeline, a_connection_without_replies_is_reported_as_stuck_once) {
  store_pipeline pipeline(limits());
  pipeline.connected();
  static_cast<void>(pipeline.begin(1, start));
  static_cast<void>(pipeline.overdue(start + 5ms));
  EXPECT_FALSE(pipeline.detect_stuck(start + 1s - 1ns));
  EXPECT_TRUE(pipeline.detect_stuck(start + 1s));
  EXPECT_FALSE(pipeline.detect_stuck(start + 2s));
}

TEST(store_pipeline, a_broken_connection_returns_the_calls_that_still_wait) {
  store_pipeline pipeline(limits());
  pipeline.connected();
  const auto timed_out = pipeline.begin(1, start);
  static_cast<void>(pipeline.overdue(start + 5ms));
  const auto waiting = pipeline.begin(1, start + 5ms);
  EXPECT_EQ(pipeline.disconnected(start + 6ms), std::vector<std::uint64_t>{waiting.call});
  EXPECT_EQ(pipeline.in_flight(), 0U);
  EXPECT_FALSE(pipeline.end(timed_out.call, true, start + 7ms));
  EXPECT_EQ(pipeline.begin(1, start + 7ms).reason, rejection::not_connected);
}

}  // namespace
}  // namespace troupe::cache
