#include "actors/cluster/entities/key_admission.hpp"

#include <gtest/gtest.h>

namespace troupe::cluster {
namespace {

class the_admission_of_keys : public testing::Test {
 protected:
  void SetUp() override {
    self_.is_self = true;
    self_.record.set_capacity(1);
    own_all(false);
  }
  void own_all(bool is_settled, bool notes_begun = false) {
    provider owner{};
    owner.node = &self_;
    admission_.set_rules({key_ownership({&owner, 1}), is_settled, notes_begun});
  }
  bool admits_new(const std::string& key) { return admission_.admit(key, false, true); }
  bool admits_old(const std::string& key) { return admission_.admit(key, true, true); }

  member self_;
  key_admission admission_;
};

TEST_F(the_admission_of_keys, refuses_all_on_a_node_that_owns_none) {
  admission_.set_rules({.is_settled = true});
  EXPECT_FALSE(admits_old("a"));
  EXPECT_FALSE(admission_.has_wanted());
}

TEST_F(the_admission_of_keys, lets_a_new_key_wait_until_the_others_lack_it_or_have_settled) {
  EXPECT_TRUE(admits_old("old"));
  EXPECT_FALSE(admits_new("a"));
  EXPECT_FALSE(admits_new("b"));
  EXPECT_EQ(admission_.take_wanted(), (std::set<std::string>{"a", "b"}));
  admission_.mark_as_clear("a");
  EXPECT_TRUE(admits_new("a"));
  EXPECT_FALSE(admits_new("b"));
  own_all(true);
  EXPECT_TRUE(admits_new("b"));
}

TEST_F(the_admission_of_keys, wants_a_bounded_number) {
  for (std::size_t key = 0; key <= key_admission::max_wanted_keys; ++key)
    EXPECT_FALSE(admits_new(std::to_string(key)));
  EXPECT_EQ(admission_.take_wanted().size(), key_admission::max_wanted_keys);
}

TEST_F(the_admission_of_keys, doubts_a_key_whose_handover_may_have_arrived) {
  EXPECT_FALSE(admission_.begin_handover("a"));
  own_all(true);
  EXPECT_FALSE(admits_old("a"));
  own_all(false);
  admission_.end_handover("a", false);
  EXPECT_FALSE(admits_old("a"));
  admission_.mark_as_clear("a");
  EXPECT_TRUE(admits_old("a"));
  EXPECT_TRUE(admission_.doubtful().empty());
}

TEST_F(the_admission_of_keys, has_no_doubt_about_a_key_that_stays_after_the_others_have_settled) {
  admission_.begin_handover("a");
  own_all(true);
  admission_.end_handover("a", false);
  EXPECT_TRUE(admission_.doubtful().empty());
}

TEST_F(the_admission_of_keys, counts_versions_across_lives_until_the_others_have_settled) {
  admission_.note_end("a", 4);
  admission_.note_end("a", 0);
  EXPECT_EQ(admission_.first_version("a"), 6U);
  own_all(true);
  admission_.note_end("a", 4);
  EXPECT_EQ(admission_.first_version("a"), 0U);
}

TEST_F(the_admission_of_keys, notes_only_those_that_may_begin) {
  own_all(true, true);
  EXPECT_TRUE(admits_new("new"));
  EXPECT_TRUE(admits_old("old"));
  EXPECT_TRUE(admission_.admit("asked", false, false));
  EXPECT_EQ(admission_.take_begun(), std::vector<std::string>{"new"});
}

}  // namespace
}  // namespace troupe::cluster
