#include "runtime/node/supervision_counters.hpp"

#include <gtest/gtest.h>

namespace troupe::detail {
namespace {

using namespace std::chrono_literals;

class supervision_counters_test : public ::testing::Test {
 protected:
  std::optional<supervision::supervision_report> query() {
    ++queries;
    now += query_cost;
    if (!responds) return std::nullopt;
    supervision::supervision_report out;
    out.starts = queries;
    return out;
  }

  std::uint64_t queries = 0;
  bool responds = true;
  duration query_cost{0};
  time_point now = time_point{} + 1h;
  supervision_counters counters{[this] { return query(); }, [this] { return now; }};
};

TEST_F(supervision_counters_test, one_query_serves_all_reads_within_200_ms) {
  EXPECT_EQ(counters.read().starts, 1U);
  now += 200ms;
  EXPECT_EQ(counters.read().starts, 1U);
  now += 1ns;
  EXPECT_EQ(counters.read().starts, 2U);
}

TEST_F(supervision_counters_test, the_200_ms_begin_when_the_query_has_ended) {
  query_cost = 1s;
  EXPECT_EQ(counters.read().starts, 1U);
  EXPECT_EQ(counters.read().starts, 1U);
}

TEST_F(supervision_counters_test, do_not_decrease_while_the_tree_does_not_respond) {
  EXPECT_EQ(counters.read().starts, 1U);
  responds = false;
  now += 1s;
  EXPECT_EQ(counters.read().starts, 1U);
  EXPECT_EQ(counters.read().starts, 1U);
  EXPECT_EQ(queries, 2U);
}

TEST(supervision_counters, a_read_during_a_query_returns_the_latest_report_at_once) {
  int queries = 0;
  std::function<void()> meanwhile;
  supervision_counters counters(
      [&] {
        if (++queries == 1) meanwhile();
        supervision::supervision_report out;
        out.starts = 7;
        return out;
      },
      [] { return time_point{}; });
  meanwhile = [&] { EXPECT_EQ(counters.read().starts, 0U); };
  EXPECT_EQ(counters.read().starts, 7U);
  EXPECT_EQ(counters.latest().starts, 7U);
  EXPECT_EQ(queries, 1);
}

}  // namespace
}  // namespace troupe::detail
