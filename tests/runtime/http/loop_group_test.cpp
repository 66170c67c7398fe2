// The limits that two event loops share, in virtual time.

#include <gtest/gtest.h>

#include "runtime/http/server_config.hpp"
#include "tests/runtime/http/http2_frames.hpp"
#include "tests/runtime/http/simulated_grpc.hpp"

namespace troupe::http {
namespace {

template <class Loop>
class pair_of_loops : public testing::Test {
 protected:
  void configure() {
    for (Loop* loop : {&left_, &right_}) {
      loop->settings = settings_;
      loop->configure();
    }
  }
  /// Runs what the loops have posted to each other, and lets a millisecond pass.
  void deliver() {
    for (; !posted_.empty(); posted_.pop_front()) {
      Loop& target = posted_.front().first == 0 ? left_ : right_;
      posted_.front().second(target.state, target.now);
    }
    for (Loop* loop : {&left_, &right_}) loop->advance(std::chrono::milliseconds(1));
  }
  loop_membership member(std::size_t index) {
    return {group_, index, [this](std::size_t target, loop_task task) {
              posted_.emplace_back(target, std::move(task));
            }};
  }

  http_section settings_;
  std::deque<std::pair<std::size_t, loop_task>> posted_;
  std::shared_ptr<loop_group> group_ = std::make_shared<loop_group>(2);
  Loop left_{member(0)};
  Loop right_{member(1)};
};
using two_http_loops = pair_of_loops<simulated_server>;
using two_grpc_loops = pair_of_loops<simulated_grpc>;

TEST_F(two_http_loops, an_address_at_its_limit_loses_its_own_oldest_connection_on_any_loop) {
  settings_.client_connections = 2;
  configure();
  const auto stranger = right_.connect("", "10.0.0.2");
  const auto oldest = right_.connect();
  deliver();
  left_.connect();
  EXPECT_TRUE(posted_.empty());
  left_.connect();
  deliver();
  EXPECT_TRUE(right_.peers.at(oldest).is_closed);
  EXPECT_FALSE(right_.peers.at(stranger).is_closed);
  EXPECT_EQ(left_.state.connections(), 2U);
}

TEST_F(two_http_loops,
       a_chosen_connection_that_has_reached_a_handler_stays_and_the_next_gives_way) {
  settings_.max_connections = 2;
  configure();
  const auto oldest = right_.connect("", "10.0.0.2");
  deliver();
  const auto next = left_.connect();
  left_.connect();
  ASSERT_EQ(posted_.size(), 1U);
  right_.write(oldest, work("x"));
  deliver();
  EXPECT_FALSE(right_.peers.at(oldest).is_closed);
  EXPECT_TRUE(left_.peers.at(next).is_closed);
  EXPECT_EQ(left_.state.connections(), 1U);
}

TEST_F(two_http_loops, no_connection_gives_way_if_another_has_left_in_the_meantime) {
  settings_.max_connections = 1;
  configure();
  right_.connect("", "10.0.0.2");
  deliver();
  left_.leave(left_.connect());
  ASSERT_EQ(posted_.size(), 1U);
  deliver();
  EXPECT_EQ(right_.state.connections(), 1U);
}

TEST_F(two_http_loops, one_byte_above_the_limit_ends_the_largest_transfer_of_any_loop) {
  const std::string request = work(std::string(50'000, 'x'));
  const auto large = right_.connect(request.substr(0, 30'000));
  const auto small = left_.connect(request.substr(0, 5'000));
  for (const unsigned excess : {0U, 1U}) {
    settings_.buffer_bytes = group_->bytes() - excess;
    configure();
    left_.state.received(small, "", left_.now);
    deliver();
    EXPECT_EQ(right_.last_response(large).status, excess == 0 ? 0 : 503);
  }
  EXPECT_EQ(left_.last_response(small).status, 0);
  require_rest(left_);
  require_rest(right_);
  EXPECT_EQ(group_->bytes(), 0U);
}

TEST_F(two_http_loops, a_loop_that_drops_its_connections_frees_exactly_its_own_slots_and_bytes) {
  settings_.client_requests = 2;
  configure();
  left_.connect(work("x"));
  const std::uint64_t bytes_of_left = group_->bytes();
  right_.connect(work("x"));
  EXPECT_EQ(left_.call(work("x")).status, 429);
  right_.state.drop_connections();
  EXPECT_EQ(group_->bytes(), bytes_of_left);
  EXPECT_TRUE(left_.peers.at(left_.connect(work("x"))).at_handler);
  EXPECT_EQ(left_.call(work("x")).status, 429);
}

TEST_F(two_grpc_loops, ten_floods_on_one_loop_pause_their_address_on_the_other) {
  const auto goaway_on_right = [this] {
    frames::reader client;
    client.add(right_.peers.at(right_.connect(frames::start())).output);
    return client.goaway;
  };
  std::string flood = frames::start();
  for (int count = 0; count < 999; ++count)
    flood += frames::frame(NGHTTP2_WINDOW_UPDATE, 0, 0, frames::number(1));
  for (int count = 0; count < 9; ++count) left_.connect(flood);
  EXPECT_EQ(goaway_on_right(), std::nullopt);
  left_.connect(flood);
  EXPECT_EQ(goaway_on_right(), NGHTTP2_ENHANCE_YOUR_CALM);
}

TEST(http_event_loop_count, is_the_configured_one_or_a_quarter_of_the_threads_from_1_to_16) {
  http_section settings;
  for (const auto& [threads, loops] :
       {std::pair(1U, 1U), {7, 1}, {8, 2}, {63, 15}, {64, 16}, {256, 16}})
    EXPECT_EQ(event_loop_count(settings, threads), loops) << threads;
  settings.event_loops = 64;
  EXPECT_EQ(event_loop_count(settings, 1), 64U);
  EXPECT_TRUE(load_server_config(settings));
  settings.event_loops = 65;
  EXPECT_FALSE(load_server_config(settings));
}

}  // namespace
}  // namespace troupe::http
