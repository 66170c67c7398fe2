#include "actors/cluster/membership/clock_vote.hpp"

#include <gtest/gtest.h>

namespace troupe::cluster {
namespace {

using namespace std::chrono_literals;

class clocks_of_a_node : public testing::Test {
 protected:
  static constexpr duration right = std::chrono::years(50);
  static constexpr time_point now{1h};
  static constexpr std::uint64_t unknown_scale = 77;

  static std::int64_t time_at(duration offset) { return (now.time_since_epoch() + offset) / 1ms; }

  void start(duration offset) {
    clock_ = wall_clock(offset);
    vote_ = clock_vote(offset);
  }
  bool host_shows(duration offset) {
    vote_.observe_system(offset);
    return vote_.apply_to(clock_);
  }
  bool database_shows(duration offset) {
    vote_.observe_database(time_at(offset), now, now);
    return vote_.apply_to(clock_);
  }
  bool peer_shows(const std::string& name, duration offset, bool is_older = false) {
    wire::Clock reading;
    reading.set_time_ms(time_at(offset));
    reading.set_system_ms(time_at(offset));
    vote_.observe_peer(name, reading, is_older, now);
    return vote_.apply_to(clock_);
  }
  /// For how long a timer waits that an earlier process has set for 30 minutes.
  [[nodiscard]] duration wait_of_inherited_timer() const {
    return clock_.local_time(time_at(right + 30min), unknown_scale, now) - now;
  }

  wall_clock clock_{right};
  clock_vote vote_{right};
};

TEST_F(clocks_of_a_node, agree_up_to_a_second) {
  EXPECT_FALSE(host_shows(right + 1s));
  EXPECT_TRUE(host_shows(right + 1001ms));
}

TEST_F(clocks_of_a_node, that_is_alone_follow_a_step_only_for_new_timers) {
  const std::uint64_t first_scale = clock_.scale();
  const std::int64_t own_timer_ms = clock_.time_ms(now + 5min);
  for (const duration step : {1h, -1h, 0h}) {
    host_shows(right + step);
    EXPECT_EQ(clock_.time_ms(now), time_at(right + step));
    EXPECT_EQ(clock_.local_time(own_timer_ms, first_scale, now), now + 5min);
    EXPECT_EQ(clock_.is_outdated(first_scale), step != 0h);
    EXPECT_EQ(wait_of_inherited_timer(), step < 0h ? 90min : 30min);
  }
}

TEST_F(clocks_of_a_node, that_is_alone_trust_a_correction_if_the_start_was_before_the_last_mark) {
  start(right - 1h);
  vote_.observe_past(time_at(right - 1min), now);
  host_shows(right);
  EXPECT_EQ(wait_of_inherited_timer(), 30min);
}

TEST_F(clocks_of_a_node, that_disagree_from_the_start_read_by_the_earlier_and_write_by_the_later) {
  for (const duration error : {1h, -1h}) {
    start(right + error);
    database_shows(right);
    EXPECT_EQ(clock_.offset(), std::max(right, right + error));
    EXPECT_EQ(wait_of_inherited_timer(), error < 0h ? 90min : 30min);
    EXPECT_NE(vote_.problem().find(error < 0h ? "3600 s behind" : "3600 s ahead"),
              std::string::npos);
    host_shows(right);
    EXPECT_EQ(clock_.offset(), right);
    EXPECT_EQ(wait_of_inherited_timer(), 30min);
    EXPECT_EQ(vote_.problem(), "");
  }
}

TEST_F(clocks_of_a_node, that_have_agreed_ignore_a_step_of_one_and_follow_a_step_of_both) {
  database_shows(right);
  EXPECT_FALSE(host_shows(right + 1h));
  EXPECT_FALSE(host_shows(right));
  EXPECT_FALSE(database_shows(right + 1h));
  EXPECT_TRUE(host_shows(right + 1h));
  EXPECT_EQ(clock_.cautious_offset(), right + 1h);
}

TEST_F(clocks_of_a_node, take_the_time_of_a_majority_before_their_own_host_has_it) {
  start(right + 1h);
  database_shows(right);
  peer_shows("b", right);
  EXPECT_EQ(clock_.offset(), right);
  EXPECT_NE(vote_.problem(), "");
}

TEST_F(clocks_of_a_node, without_a_majority_take_the_time_of_an_older_member_only) {
  EXPECT_FALSE(peer_shows("young", right + 1h));
  vote_.forget_peer("young");
  EXPECT_TRUE(peer_shows("old", right + 1h, true));
  EXPECT_EQ(clock_.offset(), right + 1h);
}

TEST_F(clocks_of_a_node, ring_no_stored_timer_early_by_the_time_of_an_older_member) {
  host_shows(right + 2s);
  database_shows(right);
  peer_shows("old", right + 1h, true);
  EXPECT_EQ(clock_.offset(), right + 1h);
  EXPECT_EQ(wait_of_inherited_timer(), 30min);
}

TEST_F(clocks_of_a_node, degrade_it_beyond_30_seconds_from_most_others) {
  peer_shows("b", right + 30s);
  EXPECT_EQ(vote_.problem(), "");
  peer_shows("b", right + 31s);
  EXPECT_NE(vote_.problem(), "");
  peer_shows("c", right);
  EXPECT_EQ(vote_.problem(), "");
}

TEST_F(clocks_of_a_node, do_not_blame_the_host_for_a_slow_response_of_the_database) {
  vote_.observe_database(time_at(right), now - 50s, now + 50s);
  EXPECT_FALSE(vote_.apply_to(clock_));
  EXPECT_EQ(vote_.problem(), "");
}

TEST_F(clocks_of_a_node, read_the_timer_of_a_peer_by_the_scale_of_that_peer) {
  clock_.learn(9, right - 1h);
  EXPECT_EQ(clock_.local_time(time_at(right - 1h + 5s), 9, now), now + 5s);
  EXPECT_EQ(clock_.convert(time_at(right - 1h), 9), time_at(right));
}

TEST_F(clocks_of_a_node, take_any_number_for_a_time) {
  for (const std::int64_t time_ms : {INT64_MIN, INT64_MAX}) {
    vote_.observe_database(time_ms, now, now);
    vote_.apply_to(clock_);
    EXPECT_NE(vote_.problem(), "");
    EXPECT_EQ(clock_.local_time(time_ms, 0, now) > now, time_ms > 0);
  }
}

}  // namespace
}  // namespace troupe::cluster
