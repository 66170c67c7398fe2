#include <troupe/support/awaited_value.hpp>

#include <gtest/gtest.h>

#include <condition_variable>
#include <thread>

namespace troupe {
namespace {

using namespace std::chrono_literals;

// A wait by the system clock converts its deadline. The largest one then overflows, and the wait spins.
TEST(a_timed_wait, until_the_largest_time_sleeps) {
  std::mutex lock;
  std::condition_variable changed;
  bool is_done = false;
  int wake_ups = 0;
  std::unique_lock hold(lock);
  const std::jthread notifier([&] {
    std::ignore = awaited_value<bool>().wait_until(std::chrono::steady_clock::now() + 200ms);
    const std::scoped_lock inside(lock);
    is_done = true;
    changed.notify_one();
  });
  EXPECT_TRUE(changed.wait_until(hold, time_point::max(), [&] {
    ++wake_ups;
    return is_done;
  }));
  EXPECT_LT(wake_ups, 10);  // Spurious wake-ups are allowed, but rare.
}

}  // namespace
}  // namespace troupe
