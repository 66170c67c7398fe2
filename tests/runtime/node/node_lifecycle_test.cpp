#include <troupe/module/node_lifecycle.hpp>

#include <troupe/support/awaited_value.hpp>

#include <gtest/gtest.h>

#include <atomic>
#include <optional>
#include <thread>

namespace troupe::detail {
namespace {

errc error_of(const node_lifecycle& lifecycle) {
  const auto permit = lifecycle.enter();
  return permit ? errc::none : permit.error().code;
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
  node_lifecycle lifecycle;
  ASSERT_TRUE(lifecycle.finish_start());
  std::atomic<bool> released = false;
  std::optional permit = lifecycle.enter();
  std::thread stopper([&] {
    lifecycle.begin_stop();
    EXPECT_TRUE(released);
  });
  released = true;
  permit.reset();
  stopper.join();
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

TEST(node_lifecycle, both_steps_of_a_stop_wait_for_a_permit_that_was_given_before_them) {
  for (const bool closes : {false, true}) {
    node_lifecycle lifecycle;
    ASSERT_TRUE(lifecycle.finish_start());
    std::optional permit = closes ? lifecycle.enter_nested() : lifecycle.enter();
    EXPECT_TRUE((*permit)->owns_lock());
    awaited_value<bool> has_returned;
    const std::jthread stopper([&] {
      closes ? lifecycle.close() : static_cast<void>(lifecycle.begin_stop());
      has_returned.set(true);
    });
    EXPECT_FALSE(
        has_returned.wait_until(std::chrono::steady_clock::now() + std::chrono::milliseconds(20)));
    permit.reset();
  }
}

}  // namespace
}  // namespace troupe::detail
