#include <troupe/module/node_lifecycle.hpp>

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <thread>

namespace troupe::detail {
namespace {

errc error_of(const node_lifecycle& lifecycle) {
  const auto permit = lifecycle.enter();
  return permit ? errc::none : permit.error().code;
}

/// Runs `stop` on another thread, and releases the permit only after that stop has begun. Returns
/// whether the stop ended after the release. A stop that waits always does; one that does not wait
/// can do so by chance, so the tests repeat this.
template <class Stop, class Predicate>
bool waits_for_release(result<node_lifecycle::permit> permit, Stop stop, Predicate has_begun) {
  std::atomic<bool> is_released = false;
  auto has_waited = std::async(std::launch::async, [&] {
    stop();
    return is_released.load();
  });
  // The predicate may ask for a permit, and one thread must not hold two.
  std::thread([&] {
    while (!has_begun()) std::this_thread::yield();
  }).join();
  is_released = true;
  permit->unlock();
  return has_waited.get();
}

TEST(node_lifecycle, gives_permits_only_between_start_and_stop) {
  node_lifecycle lifecycle;
  EXPECT_FALSE(lifecycle.ready());
  EXPECT_EQ(error_of(lifecycle), errc::unavailable);
  EXPECT_TRUE(lifecycle.finish_start());
  EXPECT_TRUE(lifecycle.ready());
  EXPECT_EQ(error_of(lifecycle), errc::none);
  EXPECT_TRUE(lifecycle.begin_stop());
  EXPECT_FALSE(lifecycle.ready());
  EXPECT_EQ(error_of(lifecycle), errc::stopping);
  EXPECT_TRUE(lifecycle.live());
}

TEST(node_lifecycle, a_tree_that_gives_up_ends_it_for_good) {
  node_lifecycle lifecycle;
  ASSERT_TRUE(lifecycle.finish_start());
  EXPECT_TRUE(lifecycle.give_up());
  EXPECT_FALSE(lifecycle.ready());
  EXPECT_FALSE(lifecycle.live());
  EXPECT_EQ(error_of(lifecycle), errc::unavailable);
  EXPECT_FALSE(lifecycle.begin_stop());
  EXPECT_FALSE(lifecycle.live());
  EXPECT_EQ(error_of(lifecycle), errc::unavailable);
}

TEST(node_lifecycle, a_start_fails_if_the_tree_has_already_given_up) {
  node_lifecycle lifecycle;
  EXPECT_TRUE(lifecycle.give_up());
  EXPECT_FALSE(lifecycle.finish_start());
  EXPECT_FALSE(lifecycle.ready());
}

TEST(node_lifecycle, a_tree_that_ends_because_of_a_stop_has_not_given_up) {
  node_lifecycle lifecycle;
  ASSERT_TRUE(lifecycle.finish_start());
  lifecycle.begin_stop();
  EXPECT_FALSE(lifecycle.give_up());
  EXPECT_TRUE(lifecycle.live());
}

TEST(node_lifecycle, a_stop_waits_until_all_permits_are_released) {
  for (int round = 0; round < 20; ++round) {
    node_lifecycle lifecycle;
    ASSERT_TRUE(lifecycle.finish_start());
    ASSERT_TRUE(waits_for_release(
        lifecycle.enter(), [&] { lifecycle.begin_stop(); }, [&] { return !lifecycle.ready(); }));
  }
}

TEST(node_lifecycle, gives_permits_for_nested_calls_until_it_is_closed_or_the_tree_gives_up) {
  node_lifecycle stopped;
  stopped.begin_stop();
  EXPECT_TRUE(stopped.enter_nested());
  stopped.close();
  EXPECT_EQ(stopped.enter_nested().error().code, errc::stopping);
  node_lifecycle dead;
  ASSERT_TRUE(dead.give_up());
  EXPECT_EQ(dead.enter_nested().error().code, errc::unavailable);
}

TEST(node_lifecycle, closing_waits_until_the_permits_of_nested_calls_are_released) {
  for (int round = 0; round < 20; ++round) {
    node_lifecycle lifecycle;
    lifecycle.begin_stop();
    ASSERT_TRUE(waits_for_release(
        lifecycle.enter_nested(), [&] { lifecycle.close(); },
        [&] { return !lifecycle.enter_nested(); }));
  }
}

}  // namespace
}  // namespace troupe::detail
