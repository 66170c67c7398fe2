#include "tests/actors/apps/discovery/coordinator/coordinator_fixture.hpp"

namespace troupe::test {
namespace {

TEST_F(coordinator_test, answers_with_the_findings_of_all_stages_and_caches_them) {
  start();
  const auto reply = send(job());
  ASSERT_TRUE(reply->value);
  const auto& result = *reply->value;
  EXPECT_FALSE(result->partial);
  EXPECT_FALSE(result->from_cache);
  for (const auto& one : result->stages) EXPECT_EQ(one.state, outcome::done) << one.reason;
  ASSERT_TRUE(cache_->entry);
  EXPECT_EQ(cache_->entry->second, result);
}

TEST_F(coordinator_test, a_repeated_request_is_answered_from_the_cache) {
  start();
  send(job(1));
  const auto job_count = stages_->jobs.size();
  const auto reply = send(job(2));
  ASSERT_TRUE(reply->value);
  EXPECT_TRUE((*reply->value)->from_cache);
  EXPECT_EQ((*reply->value)->id, request_id{2});
  EXPECT_EQ(stages_->jobs.size(), job_count);
}

TEST_F(coordinator_test, a_request_without_cache_neither_reads_nor_writes_it) {
  start();
  auto fresh = job();
  fresh.request.use_cache = false;
  send(fresh);
  EXPECT_TRUE(cache_->lookups.empty());
  EXPECT_FALSE(cache_->entry);
}

TEST_F(coordinator_test, a_request_is_answered_although_the_cache_shard_is_down) {
  start();
  caf::anon_send_exit(shard_, caf::exit_reason::kill);
  settle();
  EXPECT_TRUE(send(job())->value);
}

TEST_F(coordinator_test, a_request_ends_at_its_deadline_if_the_cache_shard_never_responds) {
  start();
  cache_->hangs = true;
  const auto reply = send(job(1, 100ms));
  advance(90ms);
  EXPECT_TRUE(reply->open());
  advance(10ms);
  EXPECT_EQ(reply->code(), errc::deadline_exceeded);
  EXPECT_EQ(reply->answer_count, 1);
}

TEST_F(coordinator_test,
       a_stage_that_hangs_is_asked_to_stop_and_is_missing_from_an_answer_in_time) {
  start();
  stages_->hangs = {stage_id::grammar};
  const auto reply = send(job(1, 100ms));
  advance(99ms);
  ASSERT_TRUE(reply->value);
  const auto& result = *reply->value;
  EXPECT_TRUE(result->partial);
  EXPECT_TRUE(result->in_time);
  EXPECT_EQ(report_of(result, stage_id::grammar).state, outcome::late);
  const auto hung =
      std::ranges::find(stages_->jobs, stage_list{stage_id::grammar}, &stage_job::stages);
  ASSERT_NE(hung, stages_->jobs.end());
  EXPECT_TRUE(hung->stop.stop_requested());
  EXPECT_FALSE(cache_->entry) << "a partial result is not kept";
}

TEST_F(coordinator_test, without_any_result_the_first_error_is_the_answer) {
  start();
  stages_->rejection = error{errc::overloaded, "full"};
  const auto reply = send(job());
  EXPECT_EQ(reply->code(), errc::overloaded);
}

TEST_F(coordinator_test, rejects_requests_after_their_deadline_or_without_traffic) {
  start();
  EXPECT_EQ(send(job(1, 0ns))->code(), errc::deadline_exceeded);
  auto empty = job();
  empty.request.input = nullptr;
  EXPECT_EQ(send(empty)->code(), errc::bad_input);
  EXPECT_TRUE(stages_->jobs.empty());
}

TEST_F(coordinator_test, rejects_requests_above_the_waiting_limit) {
  start(1, 2);
  stages_->hangs = {stage_id::statistics};
  const auto first = send(job(1));
  const auto second = send(job(2));
  EXPECT_EQ(send(job(3))->code(), errc::overloaded);
  advance(100ms);
  EXPECT_EQ(first->answer_count, 1);
  EXPECT_EQ(second->answer_count, 1);
}

TEST_F(coordinator_test, runs_no_more_requests_than_admitted_and_starts_the_next_when_one_ends) {
  max_running_ = 1;
  start(0);
  stages_->hangs = {stage_id::grammar};
  const auto first = send(job(1, 50ms));
  const auto second = send(job(2, 100ms));
  const auto asked_first = stages_->jobs.size();
  ASSERT_GT(asked_first, 0u);
  EXPECT_TRUE(
      std::ranges::all_of(stages_->jobs, [](const auto& one) { return one.id.value == 1; }));
  stages_->hangs.clear();
  advance(50ms);
  EXPECT_TRUE(first->value) << "partial, at its deadline";
  ASSERT_TRUE(second->value);
  EXPECT_FALSE((*second->value)->partial);
}

TEST_F(coordinator_test, rejects_requests_that_would_wait_too_long) {
  max_running_ = 1;
  start(0);
  stages_->hangs = {stage_id::grammar};
  std::vector<reply_ptr<discovery_result_ptr>> all;
  for (std::uint64_t id = 1; id <= 50; ++id) {
    all.push_back(send(job(id, 1s)));
    advance(10ms);
  }
  const auto refused =
      std::ranges::count_if(all, [](const auto& one) { return one->code() == errc::overloaded; });
  EXPECT_GT(refused, 25);
  advance(2s);
  for (const auto& one : all) EXPECT_EQ(one->answer_count, 1);
}

TEST_F(coordinator_test, holds_the_request_its_admission_and_its_call_until_the_answer) {
  start(0);
  stages_->hangs = {stage_id::grammar};
  const auto reply = send(job(1, 100ms));
  EXPECT_EQ(held_counts(coordinator_), (resource_counts{{"requests", 1},
                                                        {"admitted requests", 1},
                                                        {"calls of grammar", 1},
                                                        {"bulkhead calls of grammar", 1}}));
  advance(100ms);
  EXPECT_TRUE(reply->value);
  EXPECT_EQ(held_counts(coordinator_), resource_counts{});
}

TEST_F(coordinator_test, a_request_that_waits_for_its_admission_holds_no_call) {
  max_running_ = 1;
  start(0);
  stages_->hangs = {stage_id::grammar};
  send(job(1, 50ms));
  send(job(2, 100ms));
  EXPECT_EQ(held_counts(coordinator_), (resource_counts{{"requests", 2},
                                                        {"admitted requests", 2},
                                                        {"calls of grammar", 1},
                                                        {"bulkhead calls of grammar", 1}}));
  advance(100ms);
  EXPECT_EQ(held_counts(coordinator_), resource_counts{});
}

TEST_F(coordinator_test, a_cached_answer_needs_no_admission) {
  max_running_ = 1;
  start();
  send(job(1));
  stages_->hangs = {stage_id::statistics};
  auto fresh = job(2);
  fresh.request.use_cache = false;
  const auto busy = send(fresh);
  const auto cached = send(job(3));
  ASSERT_TRUE(cached->value);
  EXPECT_TRUE((*cached->value)->from_cache);
  EXPECT_TRUE(busy->open());
}

TEST_F(coordinator_test, a_crash_is_attributed_only_to_the_request_that_caused_it) {
  start(0);
  stages_->hangs = {stage_id::statistics};
  const auto innocent = send(job(1));
  stages_->hangs.clear();
  stages_->reports_nonsense = true;
  const auto guilty = send(job(2));
  ASSERT_TRUE(guilty->error);
  EXPECT_EQ(guilty->code(), errc::crashed);
  const auto crash = crash_in(*guilty->error);
  ASSERT_TRUE(crash);
  EXPECT_EQ(crash->killer, request_id{2});
  ASSERT_TRUE(innocent->error);
  EXPECT_EQ(*innocent->error, caf::sec::request_receiver_down);
  EXPECT_EQ(innocent->answer_count, 1);
}

TEST_F(coordinator_test, a_response_to_another_job_is_an_error) {
  start(0);
  stages_->answers_another_job = true;
  EXPECT_EQ(send(job())->code(), errc::internal);
}

TEST_F(coordinator_test, a_cache_entry_of_another_input_is_a_miss) {
  start();
  send(job(1));
  ASSERT_TRUE(cache_->entry);
  auto foreign = std::make_shared<discovery_result>(*cache_->entry->second);
  foreign->input.low ^= 1;
  cache_->entry->second = foreign;
  const auto reply = send(job(2));
  ASSERT_TRUE(reply->value);
  EXPECT_FALSE((*reply->value)->from_cache);
  EXPECT_EQ((*reply->value)->input, (content_hash{5, 5}));
}

TEST_F(coordinator_test, a_new_route_is_used_from_the_next_job_on) {
  start(0);
  const auto other = std::make_shared<stage_script>();
  const auto instead = owned(system().spawn<actor_base<scripted_stage>>(other));
  for (const auto stage : all_stages) caf::anon_send(coordinator_, stage_route{stage, instead});
  EXPECT_TRUE(send(job())->value);
  EXPECT_TRUE(stages_->jobs.empty());
  EXPECT_FALSE(other->jobs.empty());
}

TEST_F(coordinator_test, a_job_carries_the_values_of_its_request_and_the_findings_so_far) {
  start(0);
  use_large_input();
  auto request = job(7, 1s);
  request.request.trace = {8, 9};
  request.request.mode = quality_mode::accurate;
  request.request.level = validation_level::strict;
  request.request.seed = 11;
  const auto result = send(request)->value.value();
  const auto sent = jobs_of(stage_id::grammar).at(0);
  EXPECT_EQ(std::tuple(sent.id, sent.trace, sent.deadline, sent.input),
            std::tuple(request_id{7}, trace_id{8, 9}, request.deadline, input_));
  EXPECT_EQ(std::tuple(sent.mode, sent.level, sent.seed),
            std::tuple(quality_mode::accurate, validation_level::strict, std::uint64_t{11}));
  EXPECT_EQ(sent.content, work_hash(request.input, sent.mode, sent.level, sent.stages));
  EXPECT_EQ(sent.predicted_cost, 20'310us);
  EXPECT_EQ(sent.so_far.stats, result->found.stats);
  EXPECT_TRUE(sent.hedge);
  EXPECT_EQ(jobs_of(stage_id::classifier).at(0).predicted_cost, 85us);
}

TEST_F(coordinator_test, answers_half_of_the_reserve_before_the_deadline) {
  start(0);
  stages_->hangs = {stage_id::grammar};
  const auto reply = send(job(1, 100ms));
  advance(97'500us - 1ns);
  EXPECT_TRUE(reply->open());
  advance(1ns);
  EXPECT_EQ(reply->value.value()->elapsed, 97'500us);
}

TEST_F(coordinator_test, a_stage_is_stopped_in_time_for_the_next_ones_and_its_best_result_is_used) {
  start(0);
  stages_->hangs = {stage_id::grammar};
  const auto reply = send(job(1, 100ms));
  const auto stop = jobs_of(stage_id::grammar).at(0).stop;
  advance(94'990us - 1ns);  // 5 ms are the reserve, 10 us are for parser and validator
  EXPECT_FALSE(stop.stop_requested());
  advance(1ns);
  EXPECT_TRUE(stop.stop_requested());
  stages_->edit_run = [](stage_run& run) { run.cut_short = run.stage == stage_id::grammar; };
  resume_stages();
  const auto result = reply->value.value();
  EXPECT_EQ(report_of(result, stage_id::grammar).state, outcome::cut_short);
  EXPECT_EQ(report_of(result, stage_id::grammar).elapsed, 1us);
  EXPECT_EQ(report_of(result, stage_id::validator).state, outcome::done);
}

TEST_F(coordinator_test, a_stop_time_before_the_response_timeout_has_a_timer_of_its_own) {
  start(0);
  stages_->hangs = {stage_id::grammar};
  send(job(1, 20ms));
  advance(18'990us);
  EXPECT_TRUE(jobs_of(stage_id::grammar).at(0).stop.stop_requested());
}

TEST_F(coordinator_test, a_coordinator_that_is_killed_stops_its_jobs) {
  start(0);
  stages_->hangs = {stage_id::grammar};
  send(job());
  caf::anon_send_exit(coordinator_, caf::exit_reason::kill);
  settle();
  EXPECT_TRUE(jobs_of(stage_id::grammar).at(0).stop.stop_requested());
}

TEST_F(coordinator_test, learns_costs_only_from_runs_that_were_completed) {
  start(0);
  use_large_input();
  stages_->edit_run = [](stage_run& run) {
    run.cut_short = run.stage == stage_id::grammar;
    if (run.stage == stage_id::parser) run.error = {errc::parser_failed, "no format"};
  };
  const auto result = send(job())->value.value();
  EXPECT_EQ(report_of(result, stage_id::parser).reason, "no format");
  const discovery::work_size size{1000, 100, 2};
  discovery::cost_model expected;
  for (const auto stage : {stage_id::statistics, stage_id::classifier, stage_id::validator}) {
    expected.observe(stage, quality_mode::balanced, size, 1us);
  }
  for (const auto stage : all_stages) {
    EXPECT_EQ(costs_->predict(stage, quality_mode::balanced, size),
              expected.predict(stage, quality_mode::balanced, size))
        << to_string(stage);
  }
}

TEST_F(coordinator_test, a_response_after_the_deadline_starts_nothing_but_its_cost_is_learned) {
  start(0);
  stages_->hangs = {stage_id::grammar};
  send(job(1, 100ms));
  advance(100ms);
  resume_stages();
  EXPECT_TRUE(jobs_of(stage_id::parser).empty());
  EXPECT_LT(costs_->predict(stage_id::grammar, quality_mode::balanced, {}), 150us);
  EXPECT_TRUE(send(job(2))->value);
}

TEST_F(coordinator_test, a_request_is_admitted_if_its_first_stage_fits_its_budget) {
  start(0);
  use_large_input();
  EXPECT_EQ(
      to_error(send(job(1, 305'799ns))->error.value()),
      (error{errc::deadline_exceeded, "it could not have been answered before its deadline"}));
  EXPECT_TRUE(send(job(2, 305'800ns))->value);
}

TEST_F(coordinator_test, waiting_requests_start_by_priority_and_work_for_the_cache_comes_last) {
  max_running_ = 1;
  start(0);
  stages_->hangs = {stage_id::grammar};
  send(job(1));
  auto revalidation = job(2);
  revalidation.request.priority = request_priority::urgent;
  revalidation.cache_ticket = 9;
  send(revalidation);
  send(job(3));
  auto urgent = job(4);
  urgent.request.priority = request_priority::urgent;
  send(urgent);
  resume_stages();
  std::vector<std::uint64_t> order;
  for (const auto& sent : jobs_of(stage_id::statistics)) order.push_back(sent.id.value);
  EXPECT_EQ(order, (std::vector<std::uint64_t>{1, 4, 3, 2}));
}

TEST_F(coordinator_test, a_request_is_rejected_within_a_millisecond_after_it_has_waited_too_long) {
  max_running_ = 1;
  rules_.admission_options.interval = 6ms;
  start();
  stages_->hangs = {stage_id::grammar};
  send(job(1, 10s));
  const auto waiting = send(job(2, 10s));
  advance(7ms - 1ns);
  EXPECT_TRUE(waiting->open());
  advance(1ns);
  EXPECT_EQ(waiting->code(), errc::overloaded);
}

TEST_F(coordinator_test, a_request_leaves_the_queue_at_its_deadline) {
  max_running_ = 1;
  start(0);
  stages_->hangs = {stage_id::grammar};
  const auto running = send(job(1, 1s));
  const auto waiting = send(job(2, 20ms));
  advance(19'500us);
  EXPECT_EQ(to_error(waiting->error.value()),
            (error{errc::deadline_exceeded, "no answer before the deadline"}));
  EXPECT_EQ(held_counts(coordinator_)["admitted requests"], 1U);
  resume_stages();
  EXPECT_TRUE(running->value);
  EXPECT_EQ(jobs_of(stage_id::statistics).size(), 1U);
}

TEST_F(coordinator_test, a_timer_runs_for_at_least_50_us) {
  start();
  cache_->hangs = true;
  const auto reply = send(job(1, 1us));
  advance(50us - 1ns);
  EXPECT_TRUE(reply->open());
  advance(1ns);
  EXPECT_EQ(reply->code(), errc::deadline_exceeded);
}

TEST_F(coordinator_test, a_coordinator_without_requests_sets_no_timer) {
  start(0);
  send(job());
  advance(1s);
  EXPECT_TRUE(scheduler().clock().schedule().empty());
}

}  // namespace
}  // namespace troupe::test
