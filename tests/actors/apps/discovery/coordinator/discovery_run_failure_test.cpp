#include <gtest/gtest.h>

#include <algorithm>
#include <random>

#include "tests/actors/apps/discovery/coordinator/discovery_run_fixture.hpp"

namespace troupe::discovery {
namespace {

TEST(discovery_run, after_a_failed_stage_only_the_stages_that_need_it_are_skipped) {
  auto run = run_of(traffic(1000, 200), 10s);
  const auto jobs = run.next(start);
  run.failed(jobs[0], {errc::poisoned, "killed its worker twice"});
  run.answered(jobs[1], finished(jobs[1], {}), reports(jobs[1], 1ms));
  EXPECT_TRUE(run.next(start + 1ms).empty());
  EXPECT_TRUE(run.finished());
  const auto result = run.conclude(start + 1ms);
  EXPECT_EQ(report_of(result, stage_id::statistics).state, outcome::failed);
  EXPECT_EQ(report_of(result, stage_id::grammar).state, outcome::skipped);
  EXPECT_EQ(report_of(result, stage_id::validator).state, outcome::skipped);
  EXPECT_EQ(report_of(result, stage_id::classifier).state, outcome::done);
}

// Only a result without a stage that has failed is completed in the background.
TEST(discovery_run, a_stage_for_which_its_worker_had_no_time_left_is_late_and_has_not_failed) {
  auto run = run_of(traffic(1000, 200), 1s);
  const auto jobs = run.next(start);
  auto of_worker = reports(jobs[1], 1ms);
  of_worker.front().error = {errc::deadline_exceeded,
                             "the stages before it took until the deadline"};
  run.answered(jobs[1], {}, of_worker);
  EXPECT_EQ(report_of(run.conclude(start + 1s), stage_id::classifier).state, outcome::late);
}

TEST(discovery_run, ends_with_one_report_for_each_stage_whatever_the_workers_do) {
  const unsigned seed = std::random_device{}();
  SCOPED_TRACE("seed " + std::to_string(seed));
  std::mt19937_64 random(seed);
  for (int round = 0; round < 3'000; ++round) {
    auto run = run_of(traffic(1 + random() % 500, random() % 300),
                      std::chrono::microseconds(1 + random() % 200'000));
    std::vector<discovery_run::planned_job> open;
    auto now = start;
    std::array<int, all_stages.size()> started{};
    while (!run.finished() && now < run.deadline()) {
      for (auto& job : run.next(now)) {
        for (const auto stage : job.stages) ++started[static_cast<std::size_t>(stage)];
        open.push_back(job);
      }
      if (open.empty()) break;
      now += std::chrono::microseconds(random() % 20'000);
      std::swap(open[random() % open.size()], open.back());
      const auto job = open.back();
      open.pop_back();
      switch (random() % 4) {
        case 0: run.failed(job, {errc::unavailable, "gone"}); break;
        case 1: run.answered(job, {}, reports(job, 1us, false, {errc::internal, "no"})); break;
        default: run.answered(job, finished(job, run.found()), reports(job, 1us)); break;
      }
    }
    for (const auto count : started) ASSERT_LE(count, 1);
    const auto result = run.conclude(now);
    ASSERT_EQ(result.stages.size(), all_stages.size());
    for (const auto& report : result.stages)
      ASSERT_TRUE(report.state == outcome::done || !report.reason.empty());
    ASSERT_GE(result.confidence, 0);
    ASSERT_LE(result.confidence, 1);
  }
}

discovery_run accurate_run(duration budget, fallback_order order) {
  discovery_request request;
  request.input = traffic(1000, 100);
  request.mode = quality_mode::accurate;
  request.budget = budget;
  request.only_stages = {stage_id::grammar};
  request.fallbacks = order;
  return {request, {}, start, start + budget, cost_model{}, {}};
}

// Here the predicted cost of grammar is 30 ms in mode ACCURATE, and a quarter of that in FAST.
TEST(discovery_run,
     runs_grammar_in_fast_if_only_that_fits_and_the_caller_prefers_it_to_a_partial_result) {
  const fallback_order fast_first{fallback::cached, fallback::fast, fallback::partial};
  const fallback_order part_first{fallback::partial, fallback::fast, fallback::none};
  const auto mode_of = [](discovery_run run) {
    auto job = run.next(start).front();
    run.answered(job, finished(job, {}), reports(job, 1ms));
    return run.next(start + 1ms).front().mode;
  };
  EXPECT_EQ(mode_of(accurate_run(100ms, fast_first)), quality_mode::accurate);
  EXPECT_EQ(mode_of(accurate_run(20ms, fast_first)), quality_mode::fast);
  EXPECT_EQ(mode_of(accurate_run(20ms, part_first)), quality_mode::accurate);
  EXPECT_EQ(mode_of(accurate_run(20ms, {})), quality_mode::accurate);
  EXPECT_EQ(mode_of(accurate_run(5ms, fast_first)), quality_mode::accurate) << "the best so far";
}

TEST(discovery_run, tries_grammar_once_more_in_fast_after_a_crash_and_labels_the_result) {
  auto run = accurate_run(1s, {fallback::fast, fallback::partial, fallback::none});
  auto job = run.next(start).front();
  run.answered(job, finished(job, {}), reports(job, 1ms));
  job = run.next(start).front();
  run.failed(job, {errc::poisoned, "killed its workers"});
  const auto again = run.next(start + 10ms);
  ASSERT_EQ(again.size(), 1U);
  EXPECT_EQ(again.front().mode, quality_mode::fast);
  run.answered(again.front(), finished(again.front(), run.found()), reports(again.front(), 1ms));
  EXPECT_TRUE(run.next(start + 20ms).empty());
  const auto result = run.conclude(start + 20ms);
  EXPECT_EQ(result.fallback_used, fallback::fast);
  EXPECT_FALSE(result.partial);
  EXPECT_NE(result.fallback_why.find("poisoned"), std::string::npos);
}

TEST(discovery_run,
     after_a_fused_job_with_grammar_fails_each_stage_runs_again_in_a_job_of_its_own) {
  discovery_request request;
  request.input = traffic(2, 10);
  request.budget = 1s;
  discovery_run run(request, {}, start, start + 1s, cost_model{}, {10s});  // all in one job
  const auto all = run.next(start);
  ASSERT_EQ(all.size(), 1U);
  EXPECT_EQ(all.front().stages.size(), 5U);
  run.failed(all.front(), {errc::poisoned, "killed its workers"});
  std::size_t jobs = 0;
  for (auto left = run.next(start); !left.empty(); left = run.next(start)) {
    for (const auto& job : left) {
      EXPECT_EQ(job.stages.size(), 1U);
      run.answered(job, finished(job, run.found()), reports(job, 1us));
      ++jobs;
    }
  }
  EXPECT_EQ(jobs, 5U);
  const auto result = run.conclude(start);
  EXPECT_FALSE(result.partial);
  EXPECT_EQ(result.fallback_used, fallback::fast);
}

TEST(discovery_run, an_isolated_stage_is_not_fused_with_others) {
  discovery_request request;
  request.input = traffic(2, 10);
  request.budget = 1s;
  discovery_run run(request, {}, start, start + 1s, cost_model{}, {10s});
  discovery_run::stage_set alone;
  alone[static_cast<std::size_t>(stage_id::grammar)] = true;
  const auto jobs = run.next(start, alone);
  ASSERT_FALSE(jobs.empty());
  for (const auto& job : jobs) {
    EXPECT_EQ(std::ranges::count(job.stages, stage_id::grammar), 0) << "it waits for statistics";
  }
}

TEST(discovery_run, an_unavailable_stage_is_not_tried_again_in_fast) {
  auto run = accurate_run(1s, {fallback::fast, fallback::partial, fallback::none});
  auto job = run.next(start).front();
  run.answered(job, finished(job, {}), reports(job, 1ms));
  run.failed(run.next(start).front(), {errc::unavailable, "the breaker is open"});
  EXPECT_TRUE(run.next(start).empty());
  EXPECT_TRUE(run.finished());
}

TEST(discovery_run, the_error_of_the_first_stage_in_the_plan_counts_whichever_came_first) {
  for (const bool classifier_first : {true, false}) {
    auto run = run_of(traffic(1000, 200), 10s);
    const auto jobs = run.next(start);
    const auto& statistics = jobs.at(0);
    const auto& classifier = jobs.at(1);
    const error unknown{errc::classifier_failed, "no model"};
    if (classifier_first) {
      run.answered(classifier, {}, reports(classifier, 1ms, false, unknown));
    }
    run.answered(statistics, finished(statistics, {}), reports(statistics, 1ms));
    run.failed(run.next(start).front(), {errc::unavailable, "the breaker is open"});
    if (!classifier_first) {
      run.answered(classifier, {}, reports(classifier, 1ms, false, unknown));
    }
    EXPECT_EQ(run.first_error().code, errc::unavailable);
  }
}

TEST(discovery_run, a_stage_on_which_its_worker_does_not_report_has_failed) {
  auto run = run_with({});
  run.answered(run.next(start).at(0), {}, {});
  const auto report = report_of(run.conclude(start), stage_id::statistics);
  EXPECT_EQ(report.state, outcome::failed);
  EXPECT_EQ(report.reason, "its worker did not report on it");
}

TEST(discovery_run, an_error_in_a_report_is_an_error_of_the_run) {
  auto run = run_with({});
  const auto job = run.next(start).at(1);
  const error no_model{errc::classifier_failed, "no model"};
  run.answered(job, {}, reports(job, 1ms, false, no_model));
  EXPECT_EQ(run.first_error(), no_model);
}

TEST(discovery_run, grammar_is_tried_in_fast_only_once_and_its_first_error_stays) {
  for (const auto code : {errc::crashed, errc::poisoned, errc::deadline_exceeded}) {
    SCOPED_TRACE(to_string(code));
    auto run = run_before_grammar();
    run.failed(run.next(start).at(0), {code, "first"});
    run.failed(run.next(start).at(0), {errc::crashed, "second"});
    EXPECT_EQ(run.next(start), planned_jobs{});
    EXPECT_EQ(run.first_error(), (error{code, "first"}));
    EXPECT_EQ(report_of(run.conclude(start), stage_id::grammar).reason, "crashed: second");
  }
}

TEST(discovery_run, a_failure_without_a_second_attempt_does_not_end_fusing) {
  auto run = run_with({.fuse_below = 1s});
  const auto jobs = run.next(start, discovery_run::stage_set().set());
  complete(run, {jobs.at(0)});
  run.failed(jobs.at(1), {errc::crashed, "classifier"});
  EXPECT_EQ(run.next(start).at(0).stages,
            (stage_list{stage_id::grammar, stage_id::parser, stage_id::validator}));
}

TEST(discovery_run, only_errors_that_less_work_may_avoid_lead_to_a_second_attempt) {
  for (const auto mode : {quality_mode::fast, quality_mode::balanced, quality_mode::accurate}) {
    for (int number = 1; number <= static_cast<int>(errc::internal); ++number) {
      const auto code = static_cast<errc>(number);
      SCOPED_TRACE(to_string(code));
      discovery_request request;
      request.mode = mode;
      request.fallbacks = {fallback::none, fallback::cached, fallback::fast};
      auto run = run_with({}, {}, request);
      complete(run, run.next(start));
      run.failed(run.next(start).at(0), {code, "scripted"});
      const bool may_help =
          code == errc::crashed || code == errc::poisoned || code == errc::deadline_exceeded;
      const bool retries = may_help && mode != quality_mode::fast;
      EXPECT_EQ(run.next(start).size(), retries ? 1U : 0U);
      EXPECT_EQ(report_of(run.conclude(start), stage_id::grammar).state,
                retries || code == errc::deadline_exceeded ? outcome::late : outcome::failed);
    }
  }
}

TEST(discovery_run, a_second_attempt_has_its_own_cost_and_start_and_leaves_the_mode_of_the_others) {
  auto run = run_before_grammar();
  run.failed(run.next(start).at(0), {errc::crashed, "first"});
  const auto again = run.next(start + 10ms);
  EXPECT_EQ(again, (planned_jobs{{{stage_id::grammar}, grammar_cost / 2, quality_mode::fast}}));
  EXPECT_EQ(run.stop_time(), end_of_work - parser_cost - validator_cost);
  complete(run, again);
  const auto rest = run.next(start + 11ms);
  for (const auto& job : rest) EXPECT_EQ(job.mode, quality_mode::balanced);
  complete(run, rest);
  const auto result = run.conclude(start + 12ms);
  EXPECT_EQ(report_of(result, stage_id::grammar).started, 10ms);
  EXPECT_EQ(report_of(result, stage_id::grammar).reason, "");
  EXPECT_EQ(result.mode, quality_mode::balanced);
  EXPECT_FALSE(result.partial);
}

TEST(discovery_run, a_second_attempt_needs_time) {
  auto run = run_before_grammar();
  run.failed(run.next(start).at(0), {errc::crashed, "first"});
  EXPECT_EQ(run.next(end_of_work), planned_jobs{});
  EXPECT_TRUE(run.finished());
  EXPECT_EQ(run.conclude(end_of_work).fallback_used, fallback::none);
}

TEST(discovery_run, every_stage_of_a_fused_job_ends_with_its_error) {
  auto run = run_with({.fuse_below = 1s});
  const error full{errc::overloaded, "full", 3s};
  run.failed(run.next(start).at(0), full);
  EXPECT_EQ(run.next(start), planned_jobs{});
  EXPECT_EQ(run.first_error(), full);
  for (const auto& report : run.conclude(start).stages) {
    EXPECT_EQ(report.state, outcome::failed);
    EXPECT_EQ(report.reason, "overloaded: full");
  }
}

TEST(discovery_run, an_error_within_a_fused_job_belongs_to_its_own_stage) {
  auto run = run_with({.fuse_below = 1s});
  const auto job = run.next(start).at(0);
  auto of_worker = reports(job, 1ms);
  of_worker.at(2).error = {errc::parser_failed, "no format"};
  of_worker.at(3).error = {errc::classifier_failed, "no model"};
  run.answered(job, finished(job, {}), of_worker);
  EXPECT_EQ(run.first_error().code, errc::parser_failed);
  const auto result = run.conclude(start + 5ms);
  EXPECT_EQ(report_of(result, stage_id::statistics).state, outcome::done);
  EXPECT_EQ(report_of(result, stage_id::validator).state, outcome::done);
  EXPECT_EQ(report_of(result, stage_id::validator).started, 4ms);
}

TEST(discovery_run, a_crash_of_a_job_without_grammar_is_not_tried_again) {
  auto run = run_with({});
  const auto jobs = run.next(start);
  run.failed(jobs.at(1), {errc::crashed, "classifier"});
  complete(run, {jobs.at(0)});
  EXPECT_EQ(run.next(start), (planned_jobs{{{stage_id::grammar}, grammar_cost}}));
}

}  // namespace
}  // namespace troupe::discovery
