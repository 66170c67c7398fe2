#include "runtime/bridge/held_messages.hpp"

#include <gtest/gtest.h>

#include <set>

namespace troupe::bridge {
namespace {

using namespace std::chrono_literals;

/// Each message is a letter for its key, and a number.
class held_messages_of_a_node : public testing::Test {
 protected:
  class message final : public held_message {
   public:
    message(held_messages_of_a_node& test, std::string name, std::size_t size)
        : held_message(name.substr(0, 1), size), test_(test), name_(std::move(name)) {}

    bool try_deliver() override {
      if (test_.full.contains(key)) return false;
      test_.events += name_ + " ";
      return true;
    }
    void force() override { test_.events += "forced:" + name_ + " "; }
    void drop() override { test_.events += "lost:" + name_ + " "; }

   private:
    held_messages_of_a_node& test_;
    std::string name_;
  };

  void add(const std::string& name, duration time, std::uint64_t source = 1, std::size_t size = 1) {
    held.add({source, this}, std::make_unique<message>(*this, name, size), time_point(time));
  }
  std::string retry(duration time) {
    held.retry(time_point(time));
    return std::exchange(events, {});
  }

  held_messages held;
  std::set<std::string> full = {"a"};
  std::string events;
};

TEST_F(held_messages_of_a_node, keep_their_order_and_pause_only_their_own_connection) {
  add("a1", 0s);
  add("b2", 0s);
  add("b3", 0s, 2);
  EXPECT_EQ(retry(1s), "b3 ");
  EXPECT_TRUE(held.must_pause(1, false));
  EXPECT_FALSE(held.must_pause(2, false));
  full.clear();
  EXPECT_EQ(retry(2s), "a1 b2 ");
  EXPECT_FALSE(held.must_pause(1, false));
  EXPECT_TRUE(held.empty());
}

TEST_F(held_messages_of_a_node, are_lost_a_minute_after_their_queue_has_last_moved) {
  full = {"a", "b"};
  add("b1", 0s);
  add("a2", 0s);
  full.erase("b");
  EXPECT_EQ(retry(50s), "b1 ");
  EXPECT_EQ(retry(110s - 1ns), "");
  EXPECT_EQ(retry(110s), "lost:a2 ");
  EXPECT_FALSE(held.must_pause(1, false));
}

TEST_F(held_messages_of_a_node, wait_for_a_stuck_receiver_only_once_it_has_moved_again) {
  add("a1", 0s);
  EXPECT_EQ(retry(60s), "lost:a1 ");
  add("b2", 61s);
  add("a3", 119s);
  EXPECT_FALSE(held.must_pause(1, false));
  EXPECT_EQ(retry(178s), "b2 lost:a3 ");
  full.clear();
  add("a4", 178s);
  full = {"a"};
  add("a5", 178s);
  EXPECT_EQ(retry(179s), "a4 ");
  EXPECT_TRUE(held.must_pause(1, false));
}

TEST_F(held_messages_of_a_node, forget_a_stuck_receiver_a_minute_after_its_last_message) {
  add("a1", 0s);
  EXPECT_EQ(retry(60s), "lost:a1 ");
  retry(120s - 1ns);
  EXPECT_FALSE(held.empty());
  retry(120s);
  EXPECT_TRUE(held.empty());
}

TEST_F(held_messages_of_a_node, pause_at_the_limits_while_the_node_awaits_a_response) {
  for (std::size_t count = 1; count < held_messages::max_messages; ++count) add("a", 0s);
  add("a", 0s, 2, held_messages::max_bytes - 1);
  EXPECT_FALSE(held.must_pause(1, true) || held.must_pause(2, true));
  add("a", 0s);
  add("a", 0s, 2);
  EXPECT_TRUE(held.must_pause(1, true) && held.must_pause(2, true));
}

TEST_F(held_messages_of_a_node, of_local_senders_pause_all_connections_before_they_are_lost) {
  const auto add_local = [&](std::size_t count) {
    while (count-- > 0) add("a", 0s, held_messages::local_source);
  };
  add_local(held_messages::max_messages / 2 - 1);
  EXPECT_FALSE(held.must_pause(7, false));
  add_local(1);
  EXPECT_TRUE(held.must_pause(7, true));
  add_local(held_messages::max_messages / 2);
  EXPECT_EQ(events, "");
  add_local(1);
  EXPECT_EQ(events, "lost:a ");
}

TEST_F(held_messages_of_a_node, are_forced_into_their_mailboxes_when_it_stops) {
  add("a1", 0s);
  add("a2", 0s);
  held.force_all();
  EXPECT_EQ(events, "forced:a1 forced:a2 ");
  EXPECT_TRUE(held.empty());
  EXPECT_FALSE(held.must_pause(1, false));
}

}  // namespace
}  // namespace troupe::bridge
