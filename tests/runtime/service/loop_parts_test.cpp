// The ring of a loop, and the memory of messages.

#include <troupe/spare_memory.hpp>

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <thread>
#include <vector>

#include "runtime/service/keys/burst_memory.hpp"
#include "runtime/service/keys/ready_keys.hpp"
#include "runtime/service/keys/ready_ring.hpp"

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

TEST(burst_memory, serves_only_a_receiver_with_a_burst_and_outlasts_its_thread) {
  const std::array<int, 2> receivers = {};
  std::vector<burst_memory::place> places;
  std::jthread([&] {
    EXPECT_EQ(bursts_of_thread.take(receivers.data(), 7, 112).memory, nullptr);
    bursts_of_thread.note_burst(receivers.data(), 7);
    EXPECT_EQ(bursts_of_thread.take(&receivers[1], 7, 112).memory, nullptr);
    for (int number = 0; number < 200; ++number) {
      const burst_memory::place taken = bursts_of_thread.take(receivers.data(), 7, 112);
      if (taken.memory == nullptr) return;
      std::memset(taken.memory, number, 112);
      places.push_back(taken);
    }
  }).join();
#if !__has_feature(address_sanitizer)
  EXPECT_EQ(places.size(), 200U);
#endif
  for (std::size_t number = 0; number < places.size(); ++number) {
    EXPECT_EQ(static_cast<const unsigned char*>(places[number].memory)[111], number);
    burst_memory::release(places[number].memory, places[number].offset);
  }
}

}  // namespace
}  // namespace troupe::detail
