#include "actors/modules/anomalies/recent_past.hpp"

#include <gtest/gtest.h>

#include <cmath>

namespace troupe::anomalies {
namespace {

// Nine in ten requests take up to 0.1 s, and the others up to 0.2 s.
node_totals shop_after(double requests, double failures = 0) {
  const service_totals shop{
      .requests = requests,
      .failures = failures,
      .total_seconds = requests / 20,
      .buckets = {{0.1, 0.9 * requests}, {0.2, requests}, {HUGE_VAL, requests}},
      .waiting = 3};
  return {.cpu_seconds = requests / 100, .memory_bytes = 4096, .services = {{"shop", shop}}};
}

TEST(a_recent_past, has_the_figures_between_two_readings_and_none_across_a_reset) {
  recent_past past;
  past.add(moment_at(0), seconds(0), shop_after(1000, 500));
  past.add(moment_at(10), seconds(10), shop_after(1200, 550));
  past.add(moment_at(20), seconds(10), shop_after(1200, 550));
  past.add(moment_at(30), seconds(10), shop_after(10));
  const auto& points = past.services().at("shop").points;
  EXPECT_TRUE(std::isnan(points[0].rate));
  EXPECT_FLOAT_EQ(points[1].rate, 20);
  EXPECT_FLOAT_EQ(points[1].errors, 0.25F);
  EXPECT_FLOAT_EQ(points[1].mean_seconds, 0.05F);
  EXPECT_FLOAT_EQ(points[1].p99_seconds, 0.19F);
  EXPECT_FLOAT_EQ(points[1].queue, 3);
  EXPECT_FLOAT_EQ(past.points()[1].cores, 0.2F);
  EXPECT_FLOAT_EQ(points[2].rate, 0);
  EXPECT_TRUE(std::isnan(points[2].errors) && std::isnan(points[2].p99_seconds));
  EXPECT_TRUE(std::isnan(points[3].rate));
}

TEST(a_recent_past, counts_the_first_requests_of_a_new_service_and_forgets_it_after_an_hour) {
  recent_past past;
  past.add(moment_at(0), seconds(0), {});
  past.add(moment_at(10), seconds(10), shop_after(50));
  past.add({.time = moment_at(10), .kind = "rollout"});
  EXPECT_FLOAT_EQ(past.services().at("shop").points.back().rate, 5);
  past.add(moment_at(3610), seconds(3600), {});
  EXPECT_EQ(past.services().size() + past.marks().size(), 2);
  past.add(moment_at(3611), seconds(1), {});
  EXPECT_EQ(past.services().size() + past.marks().size(), 0);
}

TEST(a_recent_past, keeps_to_its_limits_and_lets_no_crash_displace_a_rollout) {
  recent_past past;
  node_totals totals;
  for (int number = 0; number < 257; ++number) totals.services[std::to_string(number)] = {};
  past.add({.time = moment_at(0), .kind = "rollout"});
  for (int second = 0; second < 361; ++second) {
    past.add(moment_at(second), seconds(1), totals);
    past.add({.time = moment_at(second), .kind = "restart"});
  }
  EXPECT_EQ(past.points().size(), 360);
  EXPECT_EQ(past.services().size(), 256);
  EXPECT_EQ(past.services().at("0").points.size(), 360);
  EXPECT_TRUE(std::isnan(past.services().at("0").points.back().queue));
  EXPECT_EQ(past.omitted_services(), 1);
  EXPECT_EQ(past.marks().size(), 256);
  EXPECT_EQ(past.marks().front().kind, "rollout");
}

}  // namespace
}  // namespace troupe::anomalies
