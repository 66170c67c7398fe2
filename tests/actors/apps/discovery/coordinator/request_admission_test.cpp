#include "actors/apps/discovery/coordinator/request_admission.hpp"

#include <gtest/gtest.h>

namespace troupe::discovery {
namespace {

using namespace std::chrono_literals;
using keys = std::vector<request_key>;

constexpr time_point start{};

/// Lets `running` requests run at once.
request_admission admission_for(double running, std::uint32_t waiting_limit = 100) {
  request_admission::options settings;
  settings.waiting_limit = waiting_limit;
  settings.admission_options.limit.initial = running;
  settings.admission_options.limit.min = running;
  settings.admission_options.limit.max = running;
  return request_admission(settings);
}

request_admission::candidate candidate(request_key request, duration budget = 100ms,
                                       request_priority priority = request_priority::normal) {
  return {.request = request, .priority = priority, .deadline = start + budget, .cost = 1ms};
}

TEST(request_admission, starts_requests_up_to_its_limit_and_the_next_when_one_ends) {
  auto admission = admission_for(1);
  const auto first = admission.offer(candidate(1), start);
  EXPECT_EQ(first.next.start, keys{1});
  const auto second = admission.offer(candidate(2), start);
  EXPECT_TRUE(second.ticket);
  EXPECT_EQ(second.next, request_admission::orders{});
  EXPECT_TRUE(admission.has_waiting());
  EXPECT_EQ(admission.finish(first.ticket, start + 1ms).start, keys{2});
  EXPECT_FALSE(admission.has_waiting());
}

TEST(request_admission, a_request_that_has_stopped_waiting_does_not_start) {
  auto admission = admission_for(1);
  const auto first = admission.offer(candidate(1), start);
  const auto second = admission.offer(candidate(2), start);
  static_cast<void>(admission.offer(candidate(3), start));
  EXPECT_EQ(admission.withdraw(second.ticket, start), request_admission::orders{});
  EXPECT_EQ(admission.finish(first.ticket, start + 1ms).start, keys{3});
}

TEST(request_admission, a_request_with_too_little_time_is_rejected_at_once) {
  auto admission = admission_for(1);
  const auto rejected = admission.offer(candidate(1, 1ms - 1ns), start);
  EXPECT_FALSE(rejected.ticket);
  ASSERT_EQ(rejected.next.reject.size(), 1U);
  EXPECT_EQ(rejected.next.reject.front().request, 1U);
  EXPECT_EQ(rejected.next.reject.front().error.code, errc::deadline_exceeded);
  EXPECT_EQ(admission.offer(candidate(2, 1ms), start).next.start, keys{2});
}

TEST(request_admission, a_waiting_request_is_rejected_when_its_deadline_is_too_near) {
  auto admission = admission_for(1);
  static_cast<void>(admission.offer(candidate(1), start));
  static_cast<void>(admission.offer(candidate(2, 20ms), start));
  EXPECT_EQ(admission.tick(start + 19ms), request_admission::orders{});
  const auto next = admission.tick(start + 19ms + 1ns);
  ASSERT_EQ(next.reject.size(), 1U);
  EXPECT_EQ(next.reject.front().request, 2U);
}

TEST(request_admission, an_urgent_request_starts_before_those_that_wait) {
  auto admission = admission_for(1);
  const auto first = admission.offer(candidate(1), start);
  static_cast<void>(admission.offer(candidate(2, 100ms, request_priority::background), start));
  static_cast<void>(admission.offer(candidate(3, 100ms, request_priority::normal), start));
  const auto urgent = admission.offer(candidate(4, 100ms, request_priority::urgent), start);
  EXPECT_EQ(admission.finish(first.ticket, start).start, keys{4});
  EXPECT_EQ(admission.finish(urgent.ticket, start).start, keys{3});
}

TEST(request_admission, a_request_that_would_wait_too_long_is_told_when_to_try_again) {
  auto admission = admission_for(1);
  auto expensive = candidate(1, 10s);
  expensive.cost = 60ms;
  static_cast<void>(admission.offer(expensive, start));
  EXPECT_TRUE(admission.offer(expensive, start).ticket) << "60 ms are less than the interval";
  const auto rejected = admission.offer(expensive, start);
  EXPECT_FALSE(rejected.ticket);
  ASSERT_EQ(rejected.next.reject.size(), 1U);
  const auto& error = rejected.next.reject.front().error;
  EXPECT_EQ(error.code, errc::overloaded);
  EXPECT_EQ(error.retry_after, 180ms) << "three requests that wait or were rejected";
  EXPECT_NE(error.text.find("try again in 180 ms"), std::string::npos) << error.text;
}

TEST(request_admission, rejects_requests_above_the_limit_of_open_ones) {
  auto admission = admission_for(1, 2);
  EXPECT_FALSE(admission.check_limit(1, start));
  EXPECT_FALSE(admission.is_shedding(start));
  EXPECT_EQ(admission.check_limit(2, start).code, errc::overloaded);
  EXPECT_TRUE(admission.is_shedding(start + 100ms - 1ns));
  EXPECT_FALSE(admission.is_shedding(start + 100ms));
}

TEST(request_admission, has_spare_capacity_while_at_most_half_of_the_limit_is_in_use) {
  auto admission = admission_for(2);
  EXPECT_TRUE(admission.has_spare_capacity());
  static_cast<void>(admission.offer(candidate(1), start));
  EXPECT_TRUE(admission.has_spare_capacity());
  static_cast<void>(admission.offer(candidate(2), start));
  EXPECT_FALSE(admission.has_spare_capacity());
}

TEST(request_admission, a_client_that_meets_the_limit_of_open_requests_may_retry_after_a_second) {
  EXPECT_EQ(admission_for(1, 2).check_limit(2, start).retry_after, 1s);
}

TEST(request_admission, a_full_queue_is_shedding_and_names_a_pause_of_at_least_a_millisecond) {
  request_admission admission(
      {.admission_options = {.limit = {1, 1, 1}, .waiting = 0, .target = 1us}});
  auto cheap = candidate(1);
  cheap.cost = 1us;
  static_cast<void>(admission.offer(cheap, start));
  EXPECT_EQ(admission.offer(cheap, start).next.reject.at(0).error,
            (error{errc::overloaded, "too much is asked for: try again in 1 ms", 2us}));
  EXPECT_TRUE(admission.is_shedding(start));
}

TEST(request_admission, learns_from_a_finished_request_but_not_from_a_withdrawn_one) {
  const request_admission::options settings{
      .admission_options = {
          .limit = {.initial = 1, .min = 1, .smoothing = 1, .window = 0s, .window_calls = 1}}};
  for (const bool withdrawn : {false, true}) {
    request_admission admission(settings);
    const auto first = admission.offer(candidate(1), start).ticket;
    static_cast<void>(admission.offer(candidate(2), start));
    static_cast<void>(admission.offer(candidate(3), start));
    const auto next =
        withdrawn ? admission.withdraw(first, start + 1ms) : admission.finish(first, start + 1ms);
    EXPECT_EQ(next.start, (withdrawn ? keys{2} : keys{2, 3}));
  }
}

}  // namespace
}  // namespace troupe::discovery
