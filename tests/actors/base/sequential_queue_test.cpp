#include <troupe/module/sequential_queue.hpp>

#include <gtest/gtest.h>

#include <functional>
#include <stdexcept>
#include <vector>

namespace troupe {
namespace {

TEST(sequential_queue, handles_an_item_at_once_if_nothing_else_is_being_handled) {
  sequential_queue<int> queue;
  std::vector<int> handled;
  queue.add(1, [&](int number) { handled.push_back(number); });
  EXPECT_EQ(handled, std::vector{1});
}

TEST(sequential_queue, items_added_while_one_is_handled_wait_for_its_end_and_keep_their_order) {
  sequential_queue<int> queue;
  std::vector<int> events;  // the number when its handling begins, its negative when it ends
  const std::function<void(int)> handle = [&](int number) {
    events.push_back(number);
    if (number == 1) {
      queue.add(2, handle);
      queue.add(3, handle);
    }
    if (number == 2) queue.add(4, handle);
    events.push_back(-number);
  };
  queue.add(1, handle);
  EXPECT_EQ(events, (std::vector{1, -1, 2, -2, 3, -3, 4, -4}));
}

TEST(sequential_queue, a_million_items_that_each_add_the_next_need_no_deep_stack) {
  sequential_queue<int> queue;
  int last = 0;
  const std::function<void(int)> handle = [&](int number) {
    last = number;
    if (number < 1'000'000) queue.add(number + 1, handle);
  };
  queue.add(1, handle);
  EXPECT_EQ(last, 1'000'000);
}

TEST(sequential_queue, an_exception_drops_the_remaining_items_and_leaves_the_queue_usable) {
  sequential_queue<int> queue;
  std::vector<int> handled;
  const std::function<void(int)> handle = [&](int number) {
    if (number == 1) {
      queue.add(2, handle);
      throw std::runtime_error("cannot handle 1");
    }
    handled.push_back(number);
  };
  EXPECT_THROW(queue.add(1, handle), std::runtime_error);
  queue.add(3, handle);
  EXPECT_EQ(handled, std::vector{3});
}

}  // namespace
}  // namespace troupe
