#include "chaos/kit/rule_verdicts.hpp"

#include <gtest/gtest.h>

namespace troupe::chaos {
namespace {

using namespace std::chrono_literals;

class the_general_rules : public testing::Test {
 protected:
  [[nodiscard]] std::string broken() const {
    std::string names;
    for (const violation& found : evaluate_general_rules(evidence, items, {}))
      names += found.invariant;
    return names;
  }
  void add_calls(std::size_t count, duration time, const std::string& failure) {
    evidence.calls[0].insert(evidence.calls[0].end(), count, {start + time, start + time, failure});
  }

  const time_point start = time_point() + 1h;
  rule_evidence evidence;
  std::map<std::string, item_record> items;
};

TEST_F(the_general_rules, tolerate_four_failed_calls_or_two_percent) {
  add_calls(4, 0s, "failed");
  EXPECT_EQ(broken(), "");
  add_calls(1, 0s, "failed");
  add_calls(244, 0s, "");
  EXPECT_EQ(broken(), "isolation");
  add_calls(1, 0s, "");
  EXPECT_EQ(broken(), "");
}

TEST_F(the_general_rules, expect_recovery_twenty_seconds_after_a_trouble) {
  evidence.troubles = {{disturbance::general, start, start + 1s}};
  add_calls(5, 21s - 1ns, "failed");
  add_calls(1, 30s, "");
  EXPECT_EQ(broken(), "");
  add_calls(5, 21s, "failed");
  EXPECT_EQ(broken(), "recovery");
}

TEST_F(the_general_rules, do_not_pass_a_run_that_ends_while_a_trouble_still_fails_calls) {
  evidence.troubles = {{disturbance::general, start, start + 1h}};
  add_calls(5, 10s, "failed");
  add_calls(1, 13s - 1ns, "");
  EXPECT_EQ(broken(), "recovery");
  add_calls(1, 13s, "");
  EXPECT_EQ(broken(), "");
}

TEST_F(the_general_rules, add_up_the_failures_of_small_loads) {
  for (std::size_t load = 0; load < 5; ++load) evidence.calls[load] = {{start, start, "failed"}};
  EXPECT_EQ(broken(), "isolation");
}

TEST_F(the_general_rules, let_only_a_bad_item_be_parked_and_none_have_two_effects) {
  items["order"] = {.accepted = true, .dead_letter = "overloaded"};
  EXPECT_EQ(broken(), "conservation");
  items["order"].excused = true;
  EXPECT_EQ(broken(), "");
  items["order"].effects = 2;
  EXPECT_EQ(broken(), "conservation");
}

TEST_F(the_general_rules, tolerate_a_hundred_rows_and_series_without_an_owner) {
  evidence.dead_rows = evidence.added_series["calls"] = 100;
  EXPECT_EQ(broken(), "");
  evidence.dead_rows = evidence.added_series["calls"] = 101;
  EXPECT_EQ(broken(), "bounded_costbounded_cost");
}

TEST_F(the_general_rules, want_a_complaint_exactly_if_something_is_wrong) {
  evidence.health = {{start, "degraded"}};
  EXPECT_EQ(broken(), "honest_health");
  evidence.stuck = {"sends"};
  EXPECT_EQ(broken(), "progress");
  evidence.health = {{start, ""}};
  EXPECT_EQ(broken(), "progresshonest_health");
}

}  // namespace
}  // namespace troupe::chaos
