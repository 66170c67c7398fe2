#include <gtest/gtest.h>

#include <algorithm>

#include "actors/modules/tracing/trace_baseline.hpp"
#include "tests/actors/modules/tracing/span_maker.hpp"
#include "tests/support/contains.hpp"

namespace troupe::tracing {
namespace {

using namespace std::chrono_literals;

/// Once a second, "shop" calls "stock" and then "bank".
class a_trace_baseline : public testing::Test {
 protected:
  std::vector<trace_tree> play(int count, int stock_ms = 4, int bank_ms = 4,
                               const std::string& stock = "stock") {
    for (; count > 0; --count) {
      maker_.add(second_++, {{1, 0, "shop", 0, stock_ms + bank_ms},
                             {2, 1, stock, 0, stock_ms},
                             {3, 1, "bank", stock_ms, stock_ms + bank_ms}});
    }
    return assemble(std::exchange(maker_.spans, {}));
  }

  std::vector<std::string> learn(const std::vector<trace_tree>& latest, duration margin = 0s) {
    const auto encode = [&](const trace_tree&) {
      return trace_baseline::encoded_trace{{}, std::string(trace_bytes_, 'x')};
    };
    auto accepted = baseline_.learn({.healthy = healthy_,
                                     .latest = latest,
                                     .learn_until = 1h + std::chrono::seconds(second_) - margin,
                                     .accept_after = 100s,
                                     .encode = encode});
    healthy_.insert(healthy_.end(), latest.begin(), latest.end());
    std::erase_if(healthy_, [&](const trace_tree& tree) {
      return !baseline_.traces.contains(tree.root().trace);
    });
    return accepted;
  }

  root_cause explain(const std::vector<trace_tree>& latest) {
    root_cause out = find_root_cause(latest, {}, healthy_);
    baseline_.date(out);
    return out;
  }

  span_maker maker_;
  trace_baseline baseline_;
  std::vector<trace_tree> healthy_;
  std::uint64_t second_ = 1;
  std::size_t trace_bytes_ = 1;
};

TEST_F(a_trace_baseline, is_missed_in_the_answer_which_then_shows_where_the_time_goes) {
  const root_cause found = explain(play(30, 90, 10));
  EXPECT_FALSE(found.is_known());
  EXPECT_TRUE(found.comparison.starts_with("There is no healthy period")) << found.comparison;
  const time_spent& largest = found.times.at(0);
  EXPECT_EQ(std::tuple(largest.where, largest.ratio, largest.mean_ms),
            std::tuple("stock", 0.9, 90.0));
}

TEST_F(a_trace_baseline, shows_a_slowdown_that_fills_all_traces_but_no_speedup) {
  learn(play(30, 4, 100));
  const root_cause found = explain(play(30, 200, 4));
  ASSERT_EQ(found.suspects.size(), 1U);
  EXPECT_TRUE(contains(found.summary, "stock on n1 was slow, with 200 ms instead of 4 ms; 30 slow"))
      << found.summary;
  EXPECT_FALSE(found.suspects[0].has_start || found.suspects[0].is_over);
  EXPECT_TRUE(find_root_cause(play(1, 200).at(0), {}, healthy_).is_known());
  EXPECT_EQ(explain(play(30, 200, 4, "ads")).comparison,
            "Compared with a baseline of 30 traces, which lacks operations of ads.");
}

TEST_F(a_trace_baseline, shows_two_calls_only_if_they_take_four_times_as_long) {
  learn(play(3));
  EXPECT_FALSE(explain(play(2, 45)).is_known());
  EXPECT_TRUE(explain(play(2, 46)).is_known());
}

TEST_F(a_trace_baseline, learns_no_slowdown_until_that_has_lasted_for_the_set_time) {
  learn(play(30));
  EXPECT_TRUE(learn(play(50, 200)).empty());
  const std::vector<trace_tree> latest = play(50, 200);
  EXPECT_TRUE(learn(latest).empty());
  EXPECT_EQ(healthy_.size(), 30U);
  EXPECT_EQ(explain(latest).suspects.at(0).since.time_since_epoch(), 1h + 31s);
  EXPECT_EQ(learn(play(20, 200)), std::vector<std::string>{"stock"});
  EXPECT_FALSE(explain(play(30, 200)).is_known());
  EXPECT_TRUE(contains(explain(play(30, 900)).summary, "900 ms instead of 200 ms"));
}

TEST_F(a_trace_baseline, neither_blames_nor_learns_one_slow_call_and_is_not_blinded_by_an_outlier) {
  std::vector<trace_tree> usual = play(127, 100);
  usual.push_back(play(1, 400).at(0));
  learn(usual);
  ASSERT_EQ(healthy_.size(), 128U);
  EXPECT_FALSE(explain(play(1, 2000)).is_known());
  EXPECT_TRUE(explain(play(2, 1000)).is_known());
  for (int count = 0; count < 20; ++count) learn(play(1, 1000));
  EXPECT_EQ(healthy_.back().root().trace, usual.back().root().trace);
}

TEST_F(a_trace_baseline, does_not_add_an_earlier_slowdown_to_the_time_of_a_new_one) {
  learn(play(30));
  learn(play(30, 200));
  second_ += 100;
  EXPECT_TRUE(learn(play(60, 200)).empty());
  std::vector<trace_tree> relapse = play(30);
  std::ranges::move(play(30, 200), std::back_inserter(relapse));
  EXPECT_TRUE(learn(relapse).empty());
  EXPECT_EQ(learn(play(71, 200)).size(), 1U);
}

TEST_F(a_trace_baseline, accepts_no_slowdown_while_a_younger_one_is_open) {
  learn(play(30));
  learn(play(80, 200));
  EXPECT_TRUE(learn(play(80, 200, 200)).empty());
  EXPECT_EQ(learn(play(30, 200, 200)).size(), 2U);
}

TEST_F(a_trace_baseline, learns_again_after_an_incident_but_never_the_latest_traces) {
  learn(play(30), 10s);
  learn(play(30, 200));
  for (int count = 0; count < trace_baseline::max_quiet_rounds; ++count) learn(play(1));
  EXPECT_EQ(healthy_.size(), 20U);
  learn(play(1));
  EXPECT_EQ(healthy_.size(), 21U);
}

TEST_F(a_trace_baseline, is_bounded_in_number_bytes_and_age_and_keeps_rare_operations) {
  const auto count_of = [&](std::string_view service) {
    return std::ranges::count(healthy_, service,
                              [](const trace_tree& tree) { return tree.spans[1].service; });
  };
  learn(play(3, 4, 4, "rare"));
  learn(play(300));
  EXPECT_EQ(count_of("stock"), 128);
  trace_bytes_ = trace_baseline::max_bytes / 32;
  learn(play(100, 4, 4, "large"));
  EXPECT_EQ(count_of("large"), 31);
  EXPECT_EQ(count_of("rare"), 3);
  second_ += trace_baseline::max_age / 1s;
  learn({});
  EXPECT_TRUE(healthy_.empty());
}

}  // namespace
}  // namespace troupe::tracing
