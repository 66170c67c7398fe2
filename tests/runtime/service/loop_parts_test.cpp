// The ring of a loop, and the memory of messages.

#include <troupe/spare_memory.hpp>

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <thread>
#include <vector>

#include "runtime/service/keys/ready_keys.hpp"
#include "runtime/service/keys/ready_ring.hpp"
#include "runtime/service/keys/send_run.hpp"

namespace troupe::detail {
namespace {

class a_ready_ring : public testing::Test {
 protected:
  static constexpr std::size_t item_count = 20'000;

  ready_item item(std::size_t index, ready_queue queue = ready_queue::sends) {
    return ready_item({.cell = reinterpret_cast<entity_cell*>(&places_.at(index)), .queue = queue});
  }
  std::size_t index_of(ready_item taken) {
    return static_cast<std::size_t>(reinterpret_cast<std::uint64_t*>(taken.key().cell) -
                                    places_.data());
  }

  ready_ring ring;

 private:
  std::vector<std::uint64_t> places_ = std::vector<std::uint64_t>(item_count);
};

TEST_F(a_ready_ring, keeps_the_order_and_the_queue_of_exactly_its_capacity) {
  for (std::size_t index = 0; index < ready_ring::capacity; ++index)
    ASSERT_TRUE(ring.push(item(index, ready_queue::calls)));
  EXPECT_FALSE(ring.push(item(0)));
  EXPECT_EQ(ring.pop().key().queue, ready_queue::calls);
  EXPECT_TRUE(ring.push(item(ready_ring::capacity)));
  for (std::size_t index = 1; index <= ready_ring::capacity; ++index)
    ASSERT_EQ(index_of(ring.pop_alone()), index);
  EXPECT_FALSE(ring.pop() || ring.pop_alone());
}

TEST_F(a_ready_ring, gives_each_item_to_one_of_the_threads_that_pop) {
  std::vector<std::atomic<int>> pops(item_count);
  std::atomic<bool> is_done = false;
  const auto pop_one = [&] {
    const ready_item taken = ring.pop();
    if (taken) ++pops.at(index_of(taken));
    return static_cast<bool>(taken);
  };
  std::jthread thief([&] {
    while (!is_done) {
      if (!pop_one()) std::this_thread::yield();
    }
  });
  for (std::size_t index = 0; index < item_count; ++index) {
    while (!ring.push(item(index))) pop_one();
  }
  while (pop_one()) {
  }
  is_done = true;
  thief.join();
  EXPECT_TRUE(std::ranges::all_of(pops, [](const std::atomic<int>& count) { return count == 1; }));
}

TEST(spare_blocks, of_each_size_hold_their_bytes_whichever_thread_has_freed_them) {
  for (std::size_t bytes = 1; bytes < 1600; ++bytes) {
    void* const first = blocks_of_thread.take(bytes);
    void* const second = blocks_of_thread.take(bytes);
    std::memset(first, 1, bytes);
    std::memset(second, 2, bytes);
    ASSERT_EQ(static_cast<const char*>(first)[bytes - 1], 1);
    blocks_of_thread.put(first, bytes);
    if (bytes % 100 != 0) {
      blocks_of_thread.put(second, bytes);
    } else {
      std::jthread([&] { blocks_of_thread.put(second, bytes); }).join();
    }
  }
}

TEST(a_run_of_sends, gives_its_contents_in_their_order_and_counts_each_as_waiting) {
  const value_operations& operations = operations_of<std::string>;
  send_run& run = send_run::make({}, operations, 4);
  mailbox box;
  for (std::size_t index = 0; index < 3; ++index) {
    std::string text(40, static_cast<char>('a' + index));
    operations.move(&text, run.place(index));
    index == 0 ? box.push_waiting_send(run) : box.extend_last();
  }
  run.release();
  EXPECT_EQ(box.waiting(), 3U);
  const owned_message first = run.take_first();
  box.split_first(*first);
  EXPECT_EQ(&box.pop_send(), first.get());
  EXPECT_EQ(*static_cast<const std::string*>(content_of(*first)), std::string(40, 'a'));
  EXPECT_EQ(box.waiting(), 2U);
  EXPECT_EQ(&box.pop_send(), &run);
  EXPECT_EQ(box.waiting(), 0U);
  for (const char letter : {'b', 'c'}) {
    EXPECT_EQ(*static_cast<const std::string*>(run.first_content()), std::string(40, letter));
    run.destroy_first();
  }
  EXPECT_EQ(run.count, 0);
  run.release();
}

TEST(a_small_value, is_copied_when_it_must_last_and_another_value_is_shared) {
  small_value room = {};
  const any_value lasting = small_value::lasting(room.emplace<long>(7));
  std::ignore = room.emplace<long>(8);
  EXPECT_EQ(*static_cast<const long*>(lasting.get()), 7);
  EXPECT_EQ(small_value::lasting(lasting), lasting);
}

}  // namespace
}  // namespace troupe::detail
