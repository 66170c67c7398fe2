#include "runtime/service/calls/output_gate.hpp"

#include <gtest/gtest.h>

namespace troupe::detail {
namespace {

class an_output_gate : public testing::Test {
 protected:
  /// A failed output appears as "!".
  void pass(std::uint64_t version, char letter) {
    gate_.pass(version, [this, letter](const error& problem) { left_ += problem ? '!' : letter; });
  }

  output_gate gate_;
  std::string left_;
};

TEST_F(an_output_gate, lets_out_exactly_the_confirmed_versions) {
  pass(0, 'a');
  pass(1, 'b');
  pass(2, 'c');
  EXPECT_EQ(left_, "a");
  ASSERT_TRUE(gate_.confirm(1));
  gate_.drain();
  EXPECT_EQ(left_, "ab");
  ASSERT_TRUE(gate_.confirm(2));
  gate_.drain();
  EXPECT_EQ(left_, "abc");
  EXPECT_FALSE(gate_.holds(2));
  EXPECT_TRUE(gate_.holds(3));
}

TEST_F(an_output_gate, lets_no_confirmed_output_pass_one_that_has_yet_to_leave) {
  gate_.pass(1, [this](const error& /*problem*/) {
    pass(1, 'c');
    gate_.drain();
    left_ += 'a';
  });
  ASSERT_TRUE(gate_.confirm(1));
  EXPECT_TRUE(gate_.holds(1));
  pass(1, 'b');
  gate_.drain();
  EXPECT_EQ(left_, "abc");
}

TEST_F(an_output_gate, fails_only_what_is_unconfirmed_when_it_closes) {
  pass(1, 'a');
  pass(2, 'b');
  ASSERT_TRUE(gate_.confirm(1));
  ASSERT_TRUE(gate_.close());
  gate_.drain();
  EXPECT_FALSE(gate_.confirm(2));
  pass(2, 'c');
  pass(1, 'd');
  EXPECT_EQ(left_, "a!!d");
}

TEST_F(an_output_gate, is_full_with_250000_outputs) {
  for (std::size_t count = 1; count < 250'000; ++count) pass(1, 'a');
  EXPECT_FALSE(gate_.is_full());
  pass(1, 'a');
  EXPECT_TRUE(gate_.is_full());
}

}  // namespace
}  // namespace troupe::detail
