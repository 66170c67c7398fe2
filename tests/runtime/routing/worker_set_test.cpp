#include "runtime/routing/worker_set.hpp"

#include <gtest/gtest.h>

#include <stdexcept>

namespace troupe::routing {
namespace {

using namespace std::chrono_literals;

constexpr time_point begin = time_point{} + 1h;

class worker_set_test : public ::testing::Test {
 protected:
  worker_set workers{{.pool = 2, .detached = 1}};
};

TEST_F(worker_set_test, a_worker_keeps_its_index_and_gets_free_slots_with_each_incarnation) {
  const auto worker = workers.up("w", {1}, placement::detached);
  const auto earlier = workers.assign(worker);
  EXPECT_FALSE(workers.least_loaded(placement::detached, begin));
  EXPECT_EQ(workers.up("w", {2}, placement::detached), worker);
  EXPECT_EQ(workers.least_loaded(placement::detached, begin), worker);
  const auto later = workers.assign(worker);
  EXPECT_EQ(later.incarnation, incarnation_id{2});
  EXPECT_LT(earlier.sequence, later.sequence);
  workers.release(earlier);
  EXPECT_FALSE(workers.least_loaded(placement::detached, begin)) << "the slot was of the first one";
  workers.release(later);
  EXPECT_THROW(workers.release(later), std::logic_error);
}

TEST_F(worker_set_test, all_are_gone_only_after_the_last_announced_worker_ended_for_good) {
  EXPECT_FALSE(workers.all_gone()) << "none was announced yet";
  workers.up("stage/a", {1}, placement::pool);
  workers.up("stage/b", {1}, placement::pool);
  workers.down("stage/a", {1}, false);
  workers.down("stage/b", {1}, true);
  EXPECT_EQ(workers.running(), 0U);
  EXPECT_FALSE(workers.all_gone());
  workers.supervisor_gone("stag");
  EXPECT_FALSE(workers.all_gone()) << "another supervisor";
  workers.supervisor_gone("stage");
  EXPECT_TRUE(workers.all_gone());
}

TEST_F(worker_set_test, a_lane_is_served_by_the_other_only_if_its_workers_are_gone) {
  const auto pool = workers.up("pool", {1}, placement::pool);
  const auto detached = workers.up("detached", {1}, placement::detached);
  EXPECT_EQ(workers.least_loaded(placement::detached, begin), detached);
  workers.down("detached", {1}, true);
  EXPECT_FALSE(workers.least_loaded(placement::detached, begin)) << "it will restart";
  workers.down("detached", {1}, false);
  EXPECT_EQ(workers.least_loaded(placement::detached, begin), pool);
}

TEST_F(worker_set_test, only_another_worker_without_jobs_is_idle) {
  const auto busy = workers.up("a", {1}, placement::pool);
  const auto other = workers.up("b", {1}, placement::pool);
  workers.up("c", {1}, placement::detached);
  EXPECT_EQ(workers.idle_besides(busy, begin), other);
  workers.assign(other);
  EXPECT_FALSE(workers.idle_besides(busy, begin));
}

TEST_F(worker_set_test, a_worker_pauses_longer_after_each_loss_until_it_answers) {
  const auto worker = workers.up("w", {1}, placement::pool);
  const auto sent = workers.assign(worker);
  EXPECT_FALSE(workers.record_loss(sent, begin));
  EXPECT_FALSE(workers.least_loaded(placement::pool, begin + 1ms - 1ns));
  EXPECT_TRUE(workers.least_loaded(placement::pool, begin + 1ms));
  EXPECT_TRUE(workers.record_loss(sent, begin)) << "it had lost an attempt before";
  EXPECT_FALSE(workers.least_loaded(placement::pool, begin + 2ms - 1ns));
  workers.record_answer(sent);
  EXPECT_FALSE(workers.record_loss(sent, begin));
  EXPECT_TRUE(workers.least_loaded(placement::pool, begin + 1ms));
}

TEST_F(worker_set_test, the_pause_of_a_worker_grows_to_64_ms_and_also_keeps_hedges_away) {
  const auto busy = workers.up("a", {1}, placement::pool);
  const auto sent = workers.assign(workers.up("b", {1}, placement::pool));
  workers.release(sent);
  for (int loss = 0; loss < 9; ++loss) workers.record_loss(sent, begin);
  EXPECT_FALSE(workers.idle_besides(busy, begin + 64ms - 1ns));
  EXPECT_EQ(workers.idle_besides(busy, begin + 64ms), sent.worker);
}

TEST_F(worker_set_test, the_next_incarnation_inherits_neither_losses_nor_pause) {
  const auto earlier = workers.assign(workers.up("w", {1}, placement::pool));
  workers.record_loss(earlier, begin);
  const auto later = workers.assign(workers.up("w", {2}, placement::pool));
  EXPECT_FALSE(workers.record_loss(earlier, begin));
  EXPECT_TRUE(workers.least_loaded(placement::pool, begin));
  EXPECT_FALSE(workers.record_loss(later, begin));
  workers.record_answer(earlier);
  EXPECT_TRUE(workers.record_loss(later, begin));
}

TEST_F(worker_set_test, a_repeated_announcement_frees_no_slot) {
  workers.assign(workers.up("w", {1}, placement::detached));
  workers.up("w", {1}, placement::detached);
  EXPECT_FALSE(workers.least_loaded(placement::detached, begin));
}

TEST_F(worker_set_test, an_incarnation_whose_end_was_announced_first_never_runs) {
  workers.up("w", {1}, placement::pool);
  workers.down("w", {2}, true);
  workers.up("w", {2}, placement::pool);
  EXPECT_EQ(workers.running(), 0U);
}

TEST_F(worker_set_test, slots_in_use_are_summed_over_the_workers_that_run) {
  for (const auto* path : {"a", "b", "c"}) workers.assign(workers.up(path, {1}, placement::pool));
  workers.down("b", {1}, true);
  EXPECT_EQ(workers.slots_in_use(), 2U);
}

TEST_F(worker_set_test, a_supervisor_takes_only_the_workers_below_it_and_the_root_takes_all) {
  for (const auto* path : {"one/a", "one/b/c", "one", "ones/a", "two/a"}) {
    workers.up(path, {1}, placement::pool);
  }
  workers.supervisor_gone("one");
  EXPECT_EQ(workers.running(), 3U);
  workers.supervisor_gone("");
  EXPECT_TRUE(workers.all_gone());
}

class many_workers : public ::testing::Test, private worker_monitor {
 protected:
  static constexpr worker_index count = 200;

  many_workers() {
    workers_.watch_by(*this, 1);
    for (worker_index index = 0; index < count; ++index)
      workers_.up(std::to_string(index), {1}, placement::pool);
    for (worker_index index = 0; index < count; ++index)
      sent_.push_back(workers_.assign(choose().value()));
  }
  std::optional<worker_index> choose() {
    questions_ = 0;
    return workers_.least_loaded(placement::pool, begin);
  }

  worker_set workers_{{.pool = 8}};
  std::vector<attempt> sent_;
  bool are_busy_ = false;
  int questions_ = 0;

 private:
  bool is_busy(worker_index /*worker*/, time_point /*now*/) override {
    ++questions_;
    return are_busy_;
  }
  void set_ejected(worker_index /*worker*/, bool /*is_ejected*/) override {}
};

TEST_F(many_workers, an_idle_one_is_found_with_one_question) {
  workers_.release(sent_[128]);
  workers_.record_answer(sent_[128]);
  EXPECT_EQ(choose(), 128U);
  EXPECT_EQ(questions_, 1);
}

TEST_F(many_workers, get_equal_loads_from_four_questions_for_each_job) {
  std::set<worker_index> chosen;
  for (worker_index job = 0; job < count; ++job) {
    chosen.insert(workers_.assign(choose().value()).worker);
    ASSERT_EQ(questions_, 4);
  }
  EXPECT_EQ(chosen.size(), count);
}

TEST_F(many_workers, a_busy_one_is_not_asked_again_before_its_progress_or_restart) {
  are_busy_ = true;
  EXPECT_FALSE(choose());
  EXPECT_FALSE(choose());
  EXPECT_EQ(questions_, 0);
  are_busy_ = false;
  workers_.record_progress(63);
  EXPECT_EQ(choose(), 63U);
  EXPECT_EQ(choose(), 63U) << "the search wraps around";
  workers_.up("199", {2}, placement::pool);
  EXPECT_EQ(choose(), 199U);
}

}  // namespace
}  // namespace troupe::routing
