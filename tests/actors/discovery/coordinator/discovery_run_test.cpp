#include "actors/discovery/coordinator/discovery_run.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>

namespace troupe::discovery {
namespace {

using namespace std::chrono_literals;
using outcome = stage_report::outcome;

constexpr time_point start{};

traffic_group_ptr traffic(std::size_t messages, std::size_t bytes_each) {
  auto group = std::make_shared<traffic_group>();
  group->name = "UDP/9";
  group->flows.resize(1);
  group->bytes.resize(messages * bytes_each);
  for (std::size_t i = 0; i < messages; ++i) {
    group->messages.push_back({.flow = 0,
                               .dir = direction::client_to_server,
                               .offset = static_cast<std::uint32_t>(i * bytes_each),
                               .size = static_cast<std::uint32_t>(bytes_each),
                               .since_start = 0ns,
                               .source = i + 1});
  }
  return group;
}

discovery_run run_of(traffic_group_ptr input, duration budget, std::vector<stage_id> only = {}) {
  discovery_request request;
  request.input = std::move(input);
  request.budget = budget;
  request.only_stages = std::move(only);
  return {request, {}, start, start + budget, cost_model{}, {}};
}

/// The findings of a worker that succeeds in all stages of the job.
findings finished(const discovery_run::planned_job& job, findings so_far) {
  for (const auto stage : job.stages) {
    switch (stage) {
      case stage_id::statistics: so_far.stats = std::make_shared<traffic_statistics>(); break;
      case stage_id::grammar: so_far.grammar = std::make_shared<format>(); break;
      case stage_id::parser: so_far.parse = std::make_shared<parse_report>(); break;
      case stage_id::classifier: so_far.protocol = std::make_shared<classification>(); break;
      case stage_id::validator: so_far.validity = std::make_shared<validation>(); break;
    }
  }
  return so_far;
}

std::vector<discovery_run::run_report> reports(const discovery_run::planned_job& job,
                                               duration elapsed, bool cut_short = false,
                                               error error = {}) {
  std::vector<discovery_run::run_report> out;
  for (const auto stage : job.stages)
    out.push_back({.stage = stage, .elapsed = elapsed, .cut_short = cut_short, .error = error});
  return out;
}

const stage_report& report_of(const discovery_result& result, stage_id stage) {
  return result.stages.at(static_cast<std::size_t>(stage));
}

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
    for (const auto& one : result.stages)
      ASSERT_TRUE(one.state == outcome::done || !one.reason.empty());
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
  for (const auto& one : jobs) {
    EXPECT_EQ(std::ranges::count(one.stages, stage_id::grammar), 0) << "it waits for statistics";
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
  for (const auto& one : roomy.stages) EXPECT_TRUE(one.expected);
}

}  // namespace
}  // namespace troupe::discovery
