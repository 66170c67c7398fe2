#include <troupe/cache/single_flight.hpp>

#include <gtest/gtest.h>

#include <map>
#include <random>

namespace troupe::cache {
namespace {

using namespace std::chrono_literals;

constexpr time_point start{};
constexpr content_hash key{1, 2};

TEST(single_flight, the_first_leads_and_the_others_follow_in_their_order) {
  single_flight flights({});
  EXPECT_TRUE(flights.lead(key, start + 1s, start));
  EXPECT_FALSE(flights.lead(key, start + 1s, start)) << "there is a leader";
  EXPECT_TRUE(flights.follow(key, 2, start + 1s));
  EXPECT_TRUE(flights.follow(key, 3, start + 1s));
  EXPECT_TRUE(flights.lead({9, 9}, start + 1s, start));
  EXPECT_EQ(flights.finish(key), (std::vector<std::uint64_t>{2, 3}));
  EXPECT_TRUE(flights.lead(key, start + 1s, start)) << "the flight is over";
}

TEST(single_flight, when_the_leader_gives_up_the_first_follower_leads_with_a_new_ticket) {
  single_flight flights({});
  const auto first = flights.lead(key, start + 1s, start);
  ASSERT_TRUE(first);
  EXPECT_NE(*first, 0U);
  EXPECT_TRUE(flights.follow(key, 2, start + 1s));
  EXPECT_TRUE(flights.follow(key, 3, start + 1s));
  const auto next = flights.abandon(key, *first, start);
  ASSERT_TRUE(next);
  EXPECT_EQ(next->requester, 2U);
  EXPECT_NE(next->ticket, *first);
  EXPECT_FALSE(flights.abandon(key, *first, start)) << "it is not the leader any more";
  EXPECT_EQ(flights.finish(key), (std::vector<std::uint64_t>{3}));
}

TEST(single_flight, a_leader_is_replaced_exactly_at_its_deadline) {
  single_flight flights({});
  EXPECT_TRUE(flights.lead(key, start + 10ms, start));
  EXPECT_TRUE(flights.follow(key, 2, start + 50ms));
  EXPECT_EQ(flights.next_due(), start + 10ms);
  EXPECT_TRUE(flights.replace_overdue(start + 10ms - 1ns).empty());
  const auto next = flights.replace_overdue(start + 10ms);
  ASSERT_EQ(next.size(), 1U);
  EXPECT_EQ(next.front().requester, 2U);
  EXPECT_EQ(flights.next_due(), start + 50ms) << "each leads until its own deadline";
}

TEST(single_flight, a_follower_whose_deadline_has_passed_never_leads) {
  single_flight flights({});
  const auto first = flights.lead(key, start + 100ms, start);
  ASSERT_TRUE(first);
  EXPECT_TRUE(flights.follow(key, 2, start + 10ms));
  EXPECT_TRUE(flights.follow(key, 3, start + 200ms));
  const auto next = flights.abandon(key, *first, start + 20ms);
  ASSERT_TRUE(next);
  EXPECT_EQ(next->requester, 3U);
  EXPECT_EQ(flights.waiting(), 0U);
}

TEST(single_flight, the_flight_ends_when_a_leader_without_followers_gives_up) {
  single_flight flights({});
  const auto first = flights.lead(key, start + 1s, start);
  ASSERT_TRUE(first);
  EXPECT_FALSE(flights.abandon(key, *first, start));
  EXPECT_EQ(flights.flights(), 0U);
  EXPECT_FALSE(flights.next_due());
}

TEST(single_flight, a_follower_that_leaves_is_not_notified) {
  single_flight flights({});
  EXPECT_TRUE(flights.lead(key, start + 1s, start));
  EXPECT_TRUE(flights.follow(key, 2, start + 1s));
  flights.leave(key, 2);
  EXPECT_EQ(flights.waiting(), 0U);
  EXPECT_TRUE(flights.finish(key).empty());
}

TEST(single_flight, without_a_flight_there_is_nobody_to_follow) {
  single_flight flights({});
  EXPECT_FALSE(flights.follow(key, 1, start + 1s));
  EXPECT_EQ(flights.waiting(), 0U);
}

TEST(single_flight, above_the_waiting_limit_a_requester_cannot_follow) {
  single_flight flights({.waiting_limit = 1});
  EXPECT_TRUE(flights.lead(key, start + 1s, start));
  EXPECT_TRUE(flights.follow(key, 2, start + 1s));
  EXPECT_FALSE(flights.follow(key, 3, start + 1s));
}

TEST(single_flight, a_requester_cannot_lead_at_its_deadline) {
  single_flight flights({});
  EXPECT_FALSE(flights.lead(key, start, start));
  EXPECT_EQ(flights.flights(), 0U);
  EXPECT_TRUE(flights.lead(key, start + 1ns, start));
}

// Checks three invariants: a key has one leader at a time, each follower is notified once or
// leaves, and no flight remains at the end.
TEST(single_flight, every_follower_is_notified_exactly_once_in_any_order_of_events) {
  const unsigned seed = std::random_device{}();
  SCOPED_TRACE("seed " + std::to_string(seed));
  std::mt19937_64 random(seed);
  single_flight flights({.waiting_limit = 20});
  struct follower {
    content_hash key;
    time_point deadline;
  };
  std::map<std::uint64_t, follower> followers;
  std::map<content_hash, std::uint64_t> tickets;
  std::uint64_t last = 0;
  auto now = start;
  const auto promoted = [&](const single_flight::successor& next) {
    const auto found = followers.find(next.requester);
    ASSERT_NE(found, followers.end());
    ASSERT_GT(found->second.deadline, now);
    tickets[found->second.key] = next.ticket;
    followers.erase(found);
  };
  for (int step = 0; step < 50'000; ++step) {
    now += std::chrono::microseconds(random() % 500);
    const content_hash flight_key{random() % 5, 0};
    // In the order of cache_shard_actor: first remove the followers that have waited long enough,
    // then replace the leaders whose deadline has passed.
    for (auto position = followers.begin(); position != followers.end();) {
      if (position->second.deadline > now) {
        ++position;
        continue;
      }
      flights.leave(position->second.key, position->first);
      position = followers.erase(position);
    }
    for (const auto& next : flights.replace_overdue(now)) promoted(next);
    switch (random() % 4) {
      case 0:
      case 1: {
        const auto deadline = now + std::chrono::microseconds(1 + random() % 20'000);
        if (const auto ticket = flights.lead(flight_key, deadline, now)) {
          tickets[flight_key] = *ticket;
        } else if (flights.follow(flight_key, ++last, deadline)) {
          followers[last] = {flight_key, deadline};
        }
        break;
      }
      case 2:
        if (const auto next = flights.abandon(flight_key, tickets[flight_key], now))
          promoted(*next);
        break;
      default:
        for (const auto requester : flights.finish(flight_key))
          ASSERT_EQ(followers.erase(requester), 1U);
    }
    ASSERT_EQ(flights.waiting(), followers.size());
    ASSERT_LE(flights.waiting(), 20U);
  }
  for (std::uint64_t k = 0; k < 5; ++k) {
    for (const auto requester : flights.finish({k, 0})) ASSERT_EQ(followers.erase(requester), 1U);
  }
  EXPECT_TRUE(followers.empty());
  EXPECT_EQ(flights.flights(), 0U);
  EXPECT_FALSE(flights.next_due());
}

TEST(single_flight_callers, a_caller_that_dies_neither_leads_nor_follows_any_more) {
  const time_point now;
  const auto deadline = now + std::chrono::seconds(1);
  const content_hash first{1, 1};
  const content_hash second{2, 2};
  single_flight flights({});
  ASSERT_TRUE(flights.lead(first, deadline, now, 7));
  ASSERT_TRUE(flights.follow(first, 10, deadline, 7));
  ASSERT_TRUE(flights.follow(first, 11, deadline, 8));
  ASSERT_TRUE(flights.lead(second, deadline, now, 9));
  ASSERT_TRUE(flights.follow(second, 12, deadline, 7));
  const auto leaders = flights.remove_caller(7, now);
  ASSERT_EQ(leaders.size(), 1U);
  EXPECT_EQ(leaders[0].requester, 11U);
  EXPECT_EQ(flights.waiting(), 0U);
  EXPECT_EQ(flights.flights(), 2U);
  EXPECT_TRUE(flights.remove_caller(8, now).empty());
  EXPECT_EQ(flights.flights(), 1U);
}

}  // namespace
}  // namespace troupe::cache
