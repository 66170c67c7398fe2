#include <troupe/module/node_lifecycle.hpp>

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

}  // namespace
}  // namespace troupe::detail
