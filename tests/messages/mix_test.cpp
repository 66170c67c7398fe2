#include <troupe/support/mix.hpp>

#include <gtest/gtest.h>

namespace troupe {
namespace {

TEST(mix, gives_the_published_outputs_of_splitmix64) {
  // The first outputs of the reference implementation for the seed 1234567.
  EXPECT_EQ(mix(1234567, 1), 6457827717110365317U);
  EXPECT_EQ(mix(1234567, 2), 3203168211198807973U);
  EXPECT_EQ(mix(1234567, 3), 9817491932198370423U);
  EXPECT_EQ(mix(1234567), mix(1234567, 1));
}

}  // namespace
}  // namespace troupe
