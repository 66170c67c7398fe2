#include "runtime/node/biased_lock.hpp"

#include <gtest/gtest.h>

#include <mutex>
#include <vector>

namespace troupe::detail {
namespace {

void use(biased_lock& lock, int times) {
  for (int count = 0; count < times; ++count) const std::lock_guard hold(lock);
}

TEST(a_biased_lock, has_an_owner_after_a_whole_streak_and_until_another_thread_takes_it) {
  biased_lock lock(3);
  use(lock, 2);
  std::thread([&lock] { use(lock, 1); }).join();
  use(lock, 2);
  EXPECT_FALSE(lock.has_owner());
  use(lock, 1);
  EXPECT_EQ(lock.has_owner(), biased_lock::may_have_owners());
  std::thread([&lock] { use(lock, 1); }).join();
  EXPECT_FALSE(lock.has_owner());
}

TEST(a_biased_lock, is_taken_from_an_owner_that_has_ended) {
  biased_lock lock(2);
  std::thread([&lock] { use(lock, 3); }).join();
  use(lock, 1);
  EXPECT_FALSE(lock.has_owner());
}

// The counters are plain, so a fault loses a count, and the thread sanitizer sees it.
TEST(a_biased_lock, excludes_threads_while_its_owner_changes_and_holds_a_second_one) {
  constexpr int threads = 4;
  constexpr int rounds = 200'000;
  biased_lock outer(2);
  biased_lock inner(2);
  int under_outer = 0;
  int under_inner = 0;
  std::vector<std::jthread> running(threads);
  for (std::jthread& thread : running) {
    thread = std::jthread([&] {
      for (int round = 0; round < rounds; ++round) {
        std::unique_lock hold(outer);
        ++under_outer;
        if (round % 2 == 0) hold.unlock();
        const std::lock_guard hold_inner(inner);
        if (round % 4 == 1) hold.unlock();
        ++under_inner;
      }
    });
  }
  running.clear();
  EXPECT_EQ(under_outer, threads * rounds);
  EXPECT_EQ(under_inner, threads * rounds);
}

}  // namespace
}  // namespace troupe::detail
