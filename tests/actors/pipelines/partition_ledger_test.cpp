#include "actors/pipelines/partition_ledger.hpp"

#include <gtest/gtest.h>

namespace troupe::pipelines {
namespace {

struct logged {
  std::int64_t offset = 0;
};
using log_ledger = partition_ledger<logged>;
using log_offsets = std::vector<std::int64_t>;

log_ledger ledger_of(const ledger_rules& rules, const log_offsets& offsets,
                     std::int64_t replay_end = 0) {
  log_ledger ledger(rules);
  ledger.set_replay_end(replay_end);
  for (const std::int64_t offset : offsets) ledger.add({offset}, 10);
  return ledger;
}

log_offsets runs_of(log_ledger& ledger, duration now = {}) {
  log_offsets firsts;
  while (const auto run = ledger.next_run(time_point(now))) firsts.push_back(run->offset);
  return firsts;
}

TEST(partition_ledger, commits_the_start_of_a_run_whose_rest_is_put_back_for_later) {
  log_ledger ledger = ledger_of({.max_bytes = 20, .max_run = 3}, {3, 4, 9});
  EXPECT_EQ(runs_of(ledger), log_offsets{3});
  ledger.put_back({{4}, {9}}, time_point(duration{5}));
  EXPECT_EQ(ledger.finish(3), 1U);
  EXPECT_EQ(ledger.committable(), 4);
  EXPECT_EQ(ledger.lag(), 2U);
  EXPECT_TRUE(ledger.is_full());
  EXPECT_EQ(runs_of(ledger, duration{4}), log_offsets{});
  EXPECT_EQ(runs_of(ledger, duration{5}), log_offsets{4});
  EXPECT_EQ(ledger.finish(4), 2U);
  EXPECT_EQ(ledger.committable(), 10);
}

TEST(partition_ledger, commits_up_to_the_first_gap_and_what_is_kept) {
  log_ledger ledger = ledger_of({}, {3, 4, 9});
  ledger.set_end(12);
  EXPECT_EQ(runs_of(ledger), (log_offsets{3, 4, 9}));
  EXPECT_EQ(ledger.finish(9), 0U);
  EXPECT_EQ(ledger.committable(), -1);
  EXPECT_EQ(ledger.finish(3), 1U);
  EXPECT_EQ(ledger.committable(), 4);
  EXPECT_EQ(ledger.lag(), 4U);
  EXPECT_EQ(ledger.finish(4), 2U);
  EXPECT_EQ(ledger.committable(), 10);
  ledger.keep_from(4);
  EXPECT_EQ(ledger.committable(), 4);
  EXPECT_EQ(ledger.finished_end(), 10);
}

TEST(partition_ledger, releases_writes_in_the_order_of_the_log_and_runs_only_so_far_ahead) {
  log_ledger ledger = ledger_of({.max_open = 3, .max_ahead = 2}, {0, 1, 2, 3});
  log_offsets written;
  const auto arrive = [&](std::int64_t offset) {
    const bool is_new = ledger.arrive(offset, [&written, offset] { written.push_back(offset); });
    for (const auto& write : ledger.take_writes()) write();
    return is_new;
  };
  EXPECT_EQ(runs_of(ledger), (log_offsets{0, 1}));
  EXPECT_TRUE(arrive(1));
  EXPECT_FALSE(arrive(1));
  EXPECT_TRUE(written.empty() && runs_of(ledger).empty() && ledger.waits_for(0));
  EXPECT_TRUE(arrive(0));
  EXPECT_EQ(written, (log_offsets{0, 1}));
  EXPECT_EQ(runs_of(ledger), log_offsets{2});
}

TEST(partition_ledger, ends_a_run_with_the_replay_and_where_offsets_begin_anew) {
  log_ledger unknown = ledger_of({}, {0}, -1);
  EXPECT_TRUE(runs_of(unknown).empty());
  log_ledger ledger = ledger_of({.max_run = 10}, {5, 6, 7, 8, 0}, 7);
  EXPECT_TRUE(ledger.next_run({}).value_or(log_ledger::run{}).is_replayed);
  EXPECT_EQ(runs_of(ledger), log_offsets{7});
  EXPECT_EQ(ledger.finish(5) + ledger.finish(7), 4U);
  EXPECT_EQ(runs_of(ledger), log_offsets{0});
}

TEST(partition_ledger, has_an_empty_run_in_each_period_but_only_at_its_end) {
  using std::chrono::milliseconds;
  log_ledger ledger = ledger_of({.idle_period = milliseconds(1000)}, {0});
  EXPECT_EQ(runs_of(ledger), log_offsets{0});
  ledger.finish(0);
  EXPECT_TRUE(runs_of(ledger, milliseconds(999)).empty());
  EXPECT_EQ(runs_of(ledger, milliseconds(1000)), log_offsets{1});
  EXPECT_EQ(ledger.finish(1), 0U);
  EXPECT_EQ(ledger.committable(), 1);
  ledger.set_end(2);
  EXPECT_TRUE(runs_of(ledger, milliseconds(5000)).empty());
}

TEST(partition_ledger, pauses_after_500_ms_and_opens_when_half_of_its_bytes_are_finished) {
  using intake = log_ledger::intake;
  const auto after = [](int count) { return time_point(std::chrono::milliseconds(count)); };
  log_ledger ledger = ledger_of({.max_bytes = 40}, {0, 1, 2, 3});
  EXPECT_EQ(runs_of(ledger).size(), 4U);
  EXPECT_EQ(ledger.regulate(after(0)), intake::full);
  ledger.finish(0);
  EXPECT_EQ(ledger.regulate(after(499)), intake::full);
  EXPECT_EQ(ledger.regulate(after(500)), intake::paused);
  ledger.finish(1);
  EXPECT_EQ(ledger.regulate(after(500)), intake::open);
}

TEST(partition_ledger, begins_no_more_than_max_uncommitted_runs_beyond_a_confirmed_commit) {
  struct entry {
    std::int64_t offset;
  };
  partition_ledger<entry> bounded({.max_uncommitted = 2});
  bounded.set_replay_end(0);
  for (const std::int64_t offset : {10, 20, 30, 0}) bounded.add({offset}, 1);
  const auto finish_next = [&] { bounded.finish(bounded.next_run({}).value().offset); };
  finish_next();
  finish_next();
  EXPECT_TRUE(bounded.needs_commit());
  bounded.confirm_commit(10);
  EXPECT_FALSE(bounded.next_run({}));
  bounded.confirm_commit(11);
  finish_next();
  EXPECT_TRUE(bounded.next_run({}));  // The log was created anew.
}

}  // namespace
}  // namespace troupe::pipelines
