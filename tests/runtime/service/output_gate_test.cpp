#include "runtime/service/calls/output_gate.hpp"

#include <gtest/gtest.h>

namespace troupe::detail {
namespace {

class an_output_gate : public testing::Test {
 protected:
  /// An effect that is lost appears as "!", and one that is undone as "-".
  effect_list effect(char letter) {
    effect_list effects;
    effects.add([this, letter](const error* problem) {
      const char failure = problem == &undone_request() ? '-' : '!';
      left_ += problem != nullptr ? failure : letter;
    });
    return effects;
  }
  void pass(std::uint64_t version, char letter) { gate_.pass(version, effect(letter)); }

  std::string left_;
  output_gate gate_;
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
  effect_list first;
  first.add([this](const error* /*problem*/) {
    pass(1, 'c');
    gate_.drain();
    left_ += 'a';
  });
  gate_.pass(1, std::move(first));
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

TEST_F(an_output_gate, keeps_the_order_of_requests_whichever_is_decided_first) {
  const output_gate::ticket first = gate_.reserve(effect('a'));
  const output_gate::ticket second = gate_.reserve(effect('b'));
  pass(0, 'c');
  EXPECT_EQ(gate_.size(), 3U);
  EXPECT_FALSE(gate_.decide(second, true));
  ASSERT_TRUE(gate_.decide(first, false));
  gate_.drain();
  EXPECT_EQ(left_, "-bc");
  EXPECT_EQ(gate_.size(), 0U);
}

TEST_F(an_output_gate, counts_the_effects_of_an_open_commit_as_lost_when_it_closes) {
  const output_gate::ticket open = gate_.reserve(effect('a'));
  ASSERT_TRUE(gate_.close());
  ASSERT_TRUE(gate_.decide(open, false));
  gate_.drain();
  EXPECT_EQ(left_, "!");
}

}  // namespace
}  // namespace troupe::detail
