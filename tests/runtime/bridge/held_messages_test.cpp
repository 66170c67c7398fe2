#include "runtime/bridge/held_messages.hpp"

#include <gtest/gtest.h>

#include <set>

#include "runtime/bridge/send_window.hpp"

namespace troupe::bridge {
namespace {

using namespace std::chrono_literals;

/// Each message is a letter for its key, and a number.
class held_messages_of_a_node : public testing::Test {
 protected:
  class message final : public held_message {
   public:
    message(held_messages_of_a_node& test, std::string name, std::size_t size)
        : held_message(size), test_(test), name_(std::move(name)) {}

    bool try_deliver() override {
      if (test_.full.contains(name_.front())) return false;
      test_.events += name_ + " ";
      return true;
    }
    [[nodiscard]] bool is_receiver_stalled() const override { return test_.is_stalled; }
    void force() override { test_.events += "forced:" + name_ + " "; }
    void drop() override { test_.events += "lost:" + name_ + " "; }

   private:
    held_messages_of_a_node& test_;
    std::string name_;
  };

  static constexpr std::size_t all_bytes = held_messages::max_bytes;

  void add(const std::string& name, duration time, std::size_t size = 1, std::uint64_t source = 1) {
    held.add({source, this, name.substr(0, 1)}, std::make_unique<message>(*this, name, size),
             time_point(time));
  }
  std::string retry(duration time) {
    held.retry(time_point(time));
    return std::exchange(events, {});
  }

  held_messages held;
  std::set<char> full = {'a'};
  bool is_stalled = false;
  std::string events;
};

TEST_F(held_messages_of_a_node, keep_the_order_of_their_key_and_hold_up_no_other) {
  add("a1", 0s);
  add("b2", 0s);
  add("a3", 0s);
  EXPECT_EQ(retry(1s), "b2 ");
  full.clear();
  EXPECT_EQ(retry(2s), "a1 a3 ");
  EXPECT_TRUE(held.empty());
}

TEST_F(held_messages_of_a_node, pause_only_their_own_connection_at_its_limits) {
  for (std::size_t count = 1; count < held_messages::max_messages; ++count) add("a", 0s);
  add("a", 0s, all_bytes - 1, 2);
  EXPECT_FALSE(held.must_pause(1) || held.must_pause(2));
  add("a", 0s);
  add("a", 0s, 1, 2);
  EXPECT_TRUE(held.must_pause(1) && held.must_pause(2));
  EXPECT_FALSE(held.must_pause(3));
}

TEST_F(held_messages_of_a_node, are_lost_a_minute_after_the_last_of_their_source_was_taken) {
  add("a1", 0s);
  add("b2", 0s);
  EXPECT_EQ(retry(50s), "b2 ");
  add("a3", 51s, all_bytes);
  EXPECT_EQ(retry(110s - 1ns), "");
  EXPECT_EQ(retry(110s), "lost:a1 lost:a3 ");
  EXPECT_FALSE(held.must_pause(1));
}

TEST_F(held_messages_of_a_node, that_may_hide_a_response_have_more_room_and_then_only_a_minute) {
  add("a1", 0s, 4 * all_bytes - 1);
  held.note_awaited(1, time_point(0s));
  retry(0s);
  EXPECT_FALSE(held.must_pause(1));
  add("b2", 0s);
  EXPECT_TRUE(held.must_pause(1));
  held.note_awaited(1, time_point(59s));
  EXPECT_EQ(retry(59s), "b2 ");
  EXPECT_EQ(retry(60s), "lost:a1 ");
}

TEST_F(held_messages_of_a_node, wait_for_all_but_a_stuck_key_and_for_that_once_it_has_moved) {
  add("a1", 0s, all_bytes);
  EXPECT_EQ(retry(60s), "lost:a1 ");
  full = {'a', 'b'};
  add("b2", 61s);
  add("a3", 119s);
  full.clear();
  add("a4", 178s);
  full = {'a'};
  add("a5", 178s);
  EXPECT_EQ(retry(179s), "lost:a3 a4 b2 ");
  EXPECT_FALSE(held.empty());
}

TEST_F(held_messages_of_a_node, do_not_wait_longer_for_a_receiver_whose_messages_only_expire) {
  is_stalled = true;
  add("b1", 0s);
  add("a2", 0s);
  EXPECT_EQ(retry(59s), "b1 ");
  EXPECT_EQ(retry(60s), "lost:a2 ");
  full.clear();
  add("a3", 61s);
  full = {'a'};
  add("a4", 61s);
  EXPECT_EQ(events, "a3 lost:a4 ");
}

TEST_F(held_messages_of_a_node, forget_a_stuck_key_a_minute_after_its_last_message) {
  add("a1", 0s, all_bytes);
  EXPECT_EQ(retry(60s), "lost:a1 ");
  add("a2", 120s - 1ns);
  add("a3", 180s - 1ns);
  EXPECT_EQ(retry(180s), "lost:a2 ");
  EXPECT_FALSE(held.empty());
}

TEST_F(held_messages_of_a_node, all_get_their_turn_behind_many_that_have_no_room) {
  for (std::uint64_t source = 1; source <= 100; ++source) add("a", 0s, 1, source);
  add("b1", 0s, 1, 100);
  EXPECT_EQ(retry(1ms), "");
  EXPECT_EQ(retry(2ms), "b1 ");
}

TEST_F(held_messages_of_a_node, of_local_senders_pause_all_connections_before_they_are_lost) {
  const auto add_local = [&](std::size_t count) {
    while (count-- > 0) add("a", 0s, 0, held_messages::local_source);
  };
  add_local(held_messages::max_messages - 1);
  EXPECT_FALSE(held.must_pause(7));
  add_local(1);
  EXPECT_TRUE(held.must_pause(7));
  add_local(held_messages::max_messages);
  EXPECT_EQ(events, "");
  add_local(1);
  EXPECT_EQ(events, "lost:a ");
}

TEST_F(held_messages_of_a_node, are_forced_into_their_mailboxes_when_it_stops) {
  add("a1", 0s);
  add("a2", 0s, all_bytes);
  held.force_all();
  EXPECT_EQ(events, "forced:a1 forced:a2 ");
  EXPECT_TRUE(held.empty());
  EXPECT_FALSE(held.must_pause(1));
}

TEST(a_send_window, has_room_for_what_has_ended_in_its_last_two_periods) {
  send_window window;
  for (const duration time : {10s, 14s, 15s}) window.note_end(time_point(time));
  EXPECT_EQ(window.size(time_point(20s - 1ns)), send_window::min_size + 3);
  EXPECT_EQ(window.size(time_point(20s)), send_window::min_size + 1);
  window.note_end(time_point(20s));
  EXPECT_EQ(window.size(time_point(30s)), send_window::min_size);
}

}  // namespace
}  // namespace troupe::bridge
