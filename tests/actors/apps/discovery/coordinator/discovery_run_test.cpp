#include "actors/apps/discovery/coordinator/discovery_run.hpp"

#include <gtest/gtest.h>

#include <algorithm>

#include "tests/actors/apps/discovery/coordinator/discovery_run_fixture.hpp"

namespace troupe::discovery {
namespace {

TEST(discovery_run, stages_of_a_tiny_input_are_fused_into_one_job_up_to_the_limit) {
  discovery_request request;
  request.input = traffic(2, 8);
  discovery_run run(request, {}, start, start + 100ms, cost_model{}, {.fuse_below = 10ms});
  const auto jobs = run.next(start);
  ASSERT_EQ(jobs.size(), 1U);
  EXPECT_EQ(jobs[0].stages.size(), all_stages.size());
}

TEST(discovery_run, a_larger_input_starts_statistics_and_classifier_and_then_goes_on_in_order) {
  auto run = run_of(traffic(1000, 200), 10s);
  auto jobs = run.next(start);
  ASSERT_EQ(jobs.size(), 2U);
  EXPECT_EQ(jobs[0].stages, stage_list{stage_id::statistics});
  EXPECT_EQ(jobs[1].stages, stage_list{stage_id::classifier});
  run.answered(jobs[0], finished(jobs[0], {}), reports(jobs[0], 1ms));
  const auto next = run.next(start + 1ms);
  ASSERT_EQ(next.size(), 1U);
  EXPECT_EQ(next[0].stages, stage_list{stage_id::grammar});
  EXPECT_FALSE(run.finished());
}

TEST(discovery_run, the_result_is_whole_when_every_stage_is_done) {
  auto run = run_of(traffic(1000, 200), 10s);
  auto now = start;
  while (!run.finished()) {
    const auto jobs = run.next(now);
    for (const auto& job : jobs) run.answered(job, finished(job, run.found()), reports(job, 1ms));
    now += 2ms;
    ASSERT_LT(now, start + 1s);
  }
  const auto result = run.conclude(now);
  EXPECT_FALSE(result.partial);
  EXPECT_TRUE(result.in_time);
  for (const auto& one : result.stages) EXPECT_EQ(one.state, outcome::done) << one.reason;
}

TEST(discovery_run, a_stage_that_does_not_fit_the_remaining_time_is_skipped_with_a_reason) {
  auto run = run_of(traffic(100'000, 200), 50ms);
  const auto jobs = run.next(start);
  const auto result = run.conclude(start + 1ms);
  EXPECT_EQ(report_of(result, stage_id::statistics).state, outcome::skipped);
  EXPECT_NE(report_of(result, stage_id::statistics).reason.find("predicted"), std::string::npos);
  EXPECT_NE(report_of(result, stage_id::parser).reason.find("needs grammar"), std::string::npos);
  EXPECT_TRUE(result.partial);
  ASSERT_EQ(jobs.size(), 1U);
  EXPECT_EQ(jobs[0].stages, stage_list{stage_id::classifier});
}

TEST(discovery_run, at_the_deadline_running_stages_are_late_and_the_rest_is_the_answer) {
  auto run = run_of(traffic(1000, 200), 1s);
  const auto jobs = run.next(start);
  run.answered(jobs[1], finished(jobs[1], {}), reports(jobs[1], 1ms));
  const auto result = run.conclude(start + 1s);
  EXPECT_EQ(report_of(result, stage_id::statistics).state, outcome::late);
  EXPECT_EQ(report_of(result, stage_id::statistics).elapsed, 1s);
  EXPECT_NE(result.found.protocol, nullptr);
  EXPECT_TRUE(result.in_time);
  EXPECT_TRUE(result.partial);
  EXPECT_FALSE(run.conclude(start + 1s + 1ns).in_time);
}

TEST(discovery_run, running_stages_are_stopped_early_enough_for_the_ones_after_them) {
  auto run = run_of(traffic(1000, 200), 1s);
  const auto jobs = run.next(start);
  run.answered(jobs[0], finished(jobs[0], {}), reports(jobs[0], 1ms));
  ASSERT_EQ(run.next(start + 1ms).size(), 1U);
  EXPECT_LT(run.stop_time(), run.deadline() - 20ms);
  EXPECT_GE(run.stop_time(), run.deadline() - 20ms - 334ms);
}

TEST(discovery_run, a_result_that_was_cut_short_is_partial_and_still_used) {
  auto run = run_of(traffic(1000, 200), 1s);
  auto jobs = run.next(start);
  run.answered(jobs[0], finished(jobs[0], {}), reports(jobs[0], 1ms));
  jobs = run.next(start + 1ms);
  run.answered(jobs[0], finished(jobs[0], run.found()), reports(jobs[0], 1ms, true));
  EXPECT_FALSE(run.next(start + 2ms).empty());
  const auto result = run.conclude(start + 3ms);
  EXPECT_EQ(report_of(result, stage_id::grammar).state, outcome::cut_short);
  EXPECT_TRUE(result.partial);
}

TEST(discovery_run, a_narrowed_plan_runs_the_wanted_stages_and_what_they_need) {
  auto run = run_of(traffic(1000, 200), 10s, {stage_id::classifier});
  auto jobs = run.next(start);
  ASSERT_EQ(jobs.size(), 1U);
  run.answered(jobs[0], finished(jobs[0], {}), reports(jobs[0], 1ms));
  EXPECT_TRUE(run.next(start + 1ms).empty());
  EXPECT_TRUE(run.finished());
  EXPECT_FALSE(run.conclude(start + 1ms).partial);

  auto grammar_only = run_of(traffic(1000, 200), 10s, {stage_id::grammar});
  jobs = grammar_only.next(start);
  ASSERT_EQ(jobs.size(), 1U);
  EXPECT_EQ(jobs[0].stages, stage_list{stage_id::statistics});
}

TEST(discovery_run, only_requested_stages_and_those_they_need_are_wanted) {
  const auto result = run_of(traffic(10, 100), 10s, {stage_id::grammar}).conclude(start);
  EXPECT_TRUE(report_of(result, stage_id::statistics).wanted) << "grammar needs it";
  EXPECT_TRUE(report_of(result, stage_id::grammar).wanted);
  EXPECT_FALSE(report_of(result, stage_id::classifier).wanted);
}

TEST(discovery_run, reports_at_the_start_which_stages_it_expects_to_skip) {
  const auto result = run_of(traffic(1000, 100), 2ms).conclude(start);
  EXPECT_TRUE(report_of(result, stage_id::statistics).expected);
  EXPECT_TRUE(report_of(result, stage_id::grammar).expected) << "anytime";
  EXPECT_FALSE(report_of(result, stage_id::validator).expected);
  EXPECT_GT(report_of(result, stage_id::validator).predicted, 1ms);
  const auto roomy = run_of(traffic(10, 100), 10s).conclude(start);
  for (const auto& report : roomy.stages) EXPECT_TRUE(report.expected);
}

TEST(answer_reserve, is_a_twentieth_of_the_budget_between_200_us_and_20_ms) {
  EXPECT_EQ(answer_reserve(1ms), 200us);
  EXPECT_EQ(answer_reserve(100ms), 5ms);
  EXPECT_EQ(answer_reserve(1s), 20ms);
}

TEST(discovery_run,
     a_stage_starts_until_exactly_its_cost_is_left_and_an_anytime_stage_until_the_end) {
  EXPECT_EQ(run_with({}).next(end_of_work - statistics_cost).size(), 2U);
  const planned_jobs classifier{{{stage_id::classifier}, classifier_cost}};
  EXPECT_EQ(run_with({}).next(end_of_work - statistics_cost + 1ns), classifier);
  EXPECT_EQ(run_with({}).next(end_of_work - 1ns), classifier);
  EXPECT_EQ(run_with({}).next(end_of_work), planned_jobs{});
}

TEST(discovery_run, a_skipped_stage_reports_its_cost_and_the_time_that_was_left) {
  const auto reason_at = [](time_point now) {
    auto run = run_with({});
    static_cast<void>(run.next(now));
    return report_of(run.conclude(now), stage_id::statistics).reason;
  };
  EXPECT_EQ(reason_at(end_of_work - 1'200us), "predicted 1.9 ms, 1.2 ms left");
  EXPECT_EQ(reason_at(end_of_work + 1ms), "predicted 1.9 ms, 0.0 ms left");
}

TEST(discovery_run,
     grammar_runs_in_fast_exactly_while_only_that_fits_and_then_in_a_job_of_its_own) {
  const auto jobs_with = [](duration left) {
    return run_before_grammar({.fuse_below = 1s}).next(end_of_work - left);
  };
  const planned_jobs balanced{{{stage_id::grammar, stage_id::parser, stage_id::validator},
                               grammar_cost + parser_cost + validator_cost}};
  const planned_jobs fast{{{stage_id::grammar}, grammar_cost / 2, quality_mode::fast}};
  EXPECT_EQ(jobs_with(grammar_cost), balanced);
  EXPECT_EQ(jobs_with(grammar_cost - 1ns), fast);
  EXPECT_EQ(jobs_with(grammar_cost / 2), fast);
  EXPECT_EQ(jobs_with(grammar_cost / 2 - 1ns), balanced);
}

TEST(discovery_run, a_result_is_labelled_as_fast_only_if_grammar_has_answered) {
  auto run = run_before_grammar();
  const auto jobs = run.next(end_of_work - 15ms);
  EXPECT_EQ(run.conclude(end_of_work).fallback_used, fallback::none);
  complete(run, jobs);
  EXPECT_EQ(run.conclude(end_of_work).fallback_why,
            "grammar in mode fast: predicted 20.1 ms, 15.0 ms left");
}

TEST(discovery_run, stages_are_fused_up_to_exactly_the_limit) {
  constexpr auto both = statistics_cost + classifier_cost;
  EXPECT_EQ(run_with({both}).next(start),
            (planned_jobs{{{stage_id::statistics, stage_id::classifier}, both}}));
  EXPECT_EQ(run_with({both - 1ns}).next(start).size(), 2U);
}

TEST(discovery_run, the_stop_time_leaves_room_for_the_waiting_stages_up_to_a_third_of_the_budget) {
  const auto first_stop = [](duration budget, std::vector<stage_id> only = {}) {
    auto run = run_of(traffic(1000, 200), budget, std::move(only));
    static_cast<void>(run.next(start));
    return run.stop_time();
  };
  EXPECT_EQ(first_stop(100ms), end_of_work - parser_cost - validator_cost);
  EXPECT_EQ(first_stop(100ms, {stage_id::parser}), end_of_work - parser_cost);
  EXPECT_EQ(first_stop(12ms), start + 12ms - 600us - 4ms);
  auto run = run_before_grammar();
  complete(run, run.next(start));
  static_cast<void>(run.next(start));
  EXPECT_EQ(run.stop_time(), end_of_work) << "parser and validator run side by side";
}

TEST(discovery_run, plans_with_the_95th_percentile_and_gives_jobs_the_typical_cost) {
  const work_size size{1000, 200'000, 1};
  cost_model costs;
  for (const auto stage : all_stages) costs.observe(stage, quality_mode::balanced, size, 5ms);
  const auto p95 = [&](stage_id stage) {
    return costs.predict_p95(stage, quality_mode::balanced, size);
  };
  auto run = run_with({}, costs);
  EXPECT_EQ(run.next(start).at(0).predicted_cost,
            costs.predict(stage_id::statistics, quality_mode::balanced, size));
  EXPECT_EQ(run.stop_time(), end_of_work - p95(stage_id::parser) - p95(stage_id::validator));
  EXPECT_EQ(report_of(run.conclude(start), stage_id::parser).predicted, p95(stage_id::parser));
  EXPECT_EQ(run_with({}, costs).next(end_of_work - p95(stage_id::statistics) + 1ns).size(), 1U);
}

TEST(discovery_run, a_stage_is_expected_if_it_fits_after_the_expected_ones_before_it) {
  using stages = std::vector<stage_id>;
  const auto unexpected = [](duration budget, stages only = {}) {
    const auto result = run_of(traffic(1000, 200), budget, std::move(only)).conclude(start);
    stages out;
    for (const auto& report : result.stages) {
      if (!report.expected) out.push_back(report.stage);
    }
    return out;
  };
  using enum stage_id;
  EXPECT_EQ(unexpected(statistics_cost + 200us), (stages{grammar, parser, validator}));
  EXPECT_EQ(unexpected(statistics_cost + 199us), (stages{statistics, parser, validator}));
  EXPECT_EQ(unexpected(29'016us), stages{}) << "95 % of it are the cost of the four";
  EXPECT_EQ(unexpected(29'015us), stages{validator});
  EXPECT_EQ(unexpected(27ms, {validator}), stages{}) << "the parser does not run";
}

TEST(discovery_run, the_result_names_its_request_and_says_what_happened_to_each_stage) {
  discovery_request request;
  request.id = {7};
  request.trace = {8, 9};
  request.only_stages = {stage_id::parser, stage_id::classifier};
  auto run = run_with({.fuse_below = 2ms}, {}, request);
  const auto fused = run.next(start + 2ms).at(0);
  run.answered(fused, finished(fused, {}),
               {{stage_id::statistics, 3ms, false, {}}, {stage_id::classifier, 1ms, true, {}}});
  static_cast<void>(run.next(start + 7ms));
  const auto result = run.conclude(start + 90ms);
  EXPECT_EQ(result.id, request.id);
  EXPECT_EQ(result.trace, request.trace);
  EXPECT_EQ(result.input, (content_hash{3, 4}));
  EXPECT_EQ(result.group, "UDP/9");
  EXPECT_EQ(result.budget, 100ms);
  EXPECT_EQ(result.elapsed, 90ms);
  using enum stage_id;
  const std::vector<stage_report> expected{
      {statistics, outcome::done, "", 2ms, 3ms, statistics_cost},
      {grammar, outcome::late, "still running when the deadline came", 7ms, 83ms, grammar_cost},
      {parser, outcome::skipped, "not started when the deadline came", 0ms, 0ms, parser_cost},
      {classifier, outcome::cut_short, "stopped to keep the deadline: the best so far", 5ms, 1ms,
       classifier_cost},
      {validator, outcome::skipped, "not asked for", 0ms, 0ms, validator_cost, true, false}};
  EXPECT_EQ(result.stages, expected);
}

TEST(discovery_run, a_job_does_not_clear_the_findings_of_jobs_that_ran_beside_it) {
  auto run = run_with({});
  const auto job = run.next(start).at(0);
  const auto all = finished({{stage_id::statistics, stage_id::grammar, stage_id::parser,
                              stage_id::classifier, stage_id::validator}},
                            {});
  run.answered(job, all, reports(job, 1ms));
  run.answered(job, {}, reports(job, 1ms));
  EXPECT_EQ(run.found(), all);
}

}  // namespace
}  // namespace troupe::discovery
