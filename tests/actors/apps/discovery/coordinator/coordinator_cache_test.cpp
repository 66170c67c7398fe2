#include "actors/apps/discovery/coordinator/cached_answer.hpp"
#include "tests/actors/apps/discovery/coordinator/coordinator_fixture.hpp"

namespace troupe::test {
namespace {

TEST_F(coordinator_test, waits_for_the_result_of_another_request_for_half_of_the_remaining_time) {
  start();
  cache_->hangs = true;
  const auto accepted = now();
  send(job(1, 100ms));
  ASSERT_EQ(cache_->lookups.size(), 1U);
  const auto& lookup = cache_->lookups.front();
  EXPECT_GT(lookup.deadline, accepted + 90ms);
  EXPECT_EQ(lookup.wait_until, accepted + (lookup.deadline - accepted) / 2);
}

TEST_F(coordinator_test, an_answer_from_the_cache_says_how_old_it_is) {
  start();
  send(job(1));
  cache_->answer.age = 7s;
  const auto reply = send(job(2));
  ASSERT_TRUE(reply->value);
  EXPECT_EQ((*reply->value)->age, 7s);
}

TEST_F(coordinator_test, a_leaders_whole_result_is_cached_with_the_start_of_its_work) {
  start();
  cache_->answer.ticket = 4;
  const auto accepted = now();
  send(job(1));
  ASSERT_EQ(cache_->inserts.size(), 1U);
  EXPECT_EQ(cache_->inserts.front().begun, accepted);
  EXPECT_TRUE(cache_->abandoned.empty());
}

TEST_F(coordinator_test, a_leader_with_a_partial_result_abandons_its_flight) {
  start();
  cache_->answer.ticket = 4;
  stages_->hangs = {stage_id::grammar};
  send(job(1, 100ms));
  EXPECT_TRUE(cache_->abandoned.empty());
  advance(100ms);
  ASSERT_EQ(cache_->abandoned.size(), 1U);
  EXPECT_EQ(cache_->abandoned.front().ticket, 4U);
  EXPECT_TRUE(cache_->inserts.empty());
}

TEST_F(coordinator_test, a_coordinator_that_is_killed_abandons_its_flights) {
  start();
  cache_->answer.ticket = 4;
  stages_->hangs = {stage_id::statistics};
  send(job(1, 100ms));
  caf::anon_send_exit(coordinator_, caf::exit_reason::kill);
  settle();
  ASSERT_EQ(cache_->abandoned.size(), 1U);
  EXPECT_EQ(cache_->abandoned.front().ticket, 4U);
}

TEST_F(coordinator_test, an_error_of_the_input_is_cached_and_any_other_error_is_not) {
  start();
  stages_->rejection = error{errc::overloaded, "full"};
  cache_->answer.ticket = 4;
  send(job(1));
  EXPECT_TRUE(cache_->inserts.empty());
  EXPECT_EQ(cache_->abandoned.size(), 1U);
  stages_->rejection = error{errc::bad_input, "no such bytes"};
  send(job(2));
  ASSERT_EQ(cache_->inserts.size(), 1U);
  EXPECT_EQ(cache_->inserts.front().result, nullptr);
  EXPECT_EQ(cache_->inserts.front().error.code, errc::bad_input);
}

TEST_F(coordinator_test, a_cached_error_is_the_answer) {
  start();
  cache_->answer.error = {errc::bad_input, "no such bytes"};
  const auto reply = send(job(1));
  EXPECT_EQ(reply->code(), errc::bad_input);
  EXPECT_TRUE(stages_->jobs.empty());
}

TEST_F(coordinator_test, a_stale_answer_comes_at_once_and_is_computed_anew_in_the_background) {
  start();
  send(job(1));
  const auto job_count = stages_->jobs.size();
  cache_->answer.stale = true;
  cache_->answer.age = 6min;
  cache_->answer.ticket = 9;
  cache_->inserts.clear();
  const auto reply = send(job(2));
  ASSERT_TRUE(reply->value);
  EXPECT_TRUE((*reply->value)->from_cache);
  EXPECT_EQ((*reply->value)->age, 6min);
  EXPECT_EQ(stages_->jobs.size(), 2 * job_count);
  ASSERT_EQ(cache_->inserts.size(), 1U);
  EXPECT_FALSE(cache_->inserts.front().result->from_cache);
  EXPECT_EQ(cache_->lookups.size(), 2U) << "what computes anew does not look again";
}

TEST_F(coordinator_test, an_expired_answer_replaces_a_partial_one_if_the_caller_prefers_it) {
  start();
  send(job(1));
  const auto last = cache_->entry->second;
  cache_->entry.reset();
  cache_->answer.last_resort = last;
  cache_->answer.last_resort_age = 20min;
  stages_->hangs = {stage_id::grammar};
  const auto reply = send(job(2));
  advance(100ms);
  ASSERT_TRUE(reply->value);
  const auto& result = **reply->value;
  EXPECT_EQ(result.fallback_used, fallback::cached);
  EXPECT_EQ(result.id, request_id{2});
  EXPECT_FALSE(result.partial);
  EXPECT_GT(result.age, 20min);
  EXPECT_NE(result.fallback_why.find("grammar late"), std::string::npos);
  auto part_first = job(3);
  part_first.request.fallbacks = {fallback::partial, fallback::cached, fallback::none};
  const auto part = send(part_first);
  advance(100ms);
  ASSERT_TRUE(part->value);
  EXPECT_EQ((*part->value)->fallback_used, fallback::partial);
}

TEST_F(coordinator_test, requests_rejected_in_overload_get_an_expired_answer_if_there_is_one) {
  max_running_ = 1;
  start();
  send(job(1));
  cache_->answer.last_resort = cache_->entry->second;
  cache_->entry.reset();
  stages_->hangs = {stage_id::grammar};
  std::vector<reply_ptr<discovery_result_ptr>> all;
  for (std::uint64_t id = 2; id <= 50; ++id) {
    all.push_back(send(job(id, 1s)));
    advance(10ms);
  }
  advance(2s);
  std::size_t stale = 0;
  for (const auto& reply : all) {
    ASSERT_TRUE(reply->value) << to_string(reply->code());
    if ((*reply->value)->fallback_used == fallback::cached) ++stale;
    EXPECT_EQ(reply->answer_count, 1);
  }
  EXPECT_GT(stale, 25U);
}

TEST_F(coordinator_test, a_caller_that_accepts_no_cached_answer_looks_up_no_expired_one) {
  start();
  auto strict = job(1);
  strict.request.fallbacks = {fallback::partial, fallback::none, fallback::none};
  send(strict);
  ASSERT_EQ(cache_->lookups.size(), 1U);
  EXPECT_EQ(cache_->lookups.front().last_resort_up_to, 0ns);
}

TEST_F(coordinator_test, lookups_and_inserts_carry_the_model_version_and_the_limits_of_age) {
  rules_.model_version = 3;
  rules_.stale_while_revalidate = 2min;
  start();
  const auto request = job();
  send(request);
  const auto key = discovery::cache_key_of(request.input, request.request, 3);
  const auto lookup = cache_->lookups.at(0);
  EXPECT_EQ(lookup.key, key);
  EXPECT_EQ(lookup.model_version, 3U);
  EXPECT_EQ(lookup.accept_stale_up_to, 2min);
  EXPECT_EQ(lookup.last_resort_up_to, 1h);
  EXPECT_EQ(lookup.deadline, now() + 97'500us);
  EXPECT_EQ(cache_->inserts.at(0).key, key);
  EXPECT_EQ(cache_->inserts.at(0).model_version, 3U);
}

TEST_F(coordinator_test, each_key_goes_to_the_latest_actor_of_its_shard) {
  start(2);
  const auto second = std::make_shared<shard_script>();
  const auto second_shard = owned(system().spawn<actor_base<scripted_shard>>(second));
  caf::anon_send(coordinator_, cache_route{1, second_shard});
  caf::anon_send(coordinator_, cache_route{2, second_shard});  // there is no such shard
  for (std::uint64_t seed = 0; seed < 8; ++seed) {
    auto request = job();
    request.request.seed = seed;
    send(request);
    const auto key = discovery::cache_key_of(request.input, request.request, 0);
    const auto& shard = shard_of(key, 2) == 0 ? *cache_ : *second;
    ASSERT_FALSE(shard.inserts.empty());
    EXPECT_EQ(shard.lookups.back().key, key);
    EXPECT_EQ(shard.inserts.back().key, key);
  }
  EXPECT_FALSE(second->lookups.empty());
}

TEST_F(coordinator_test, a_shard_whose_route_was_withdrawn_gets_no_more_messages) {
  start();
  cache_->answer.ticket = 4;
  stages_->hangs = {stage_id::grammar};
  const auto leader = send(job(1));
  caf::anon_send(coordinator_, cache_route{0, {}});
  resume_stages();
  EXPECT_TRUE(leader->value);
  EXPECT_TRUE(send(job(2))->value);
  EXPECT_EQ(cache_->lookups.size(), 1U);
  EXPECT_TRUE(cache_->inserts.empty());
  EXPECT_TRUE(cache_->abandoned.empty());
}

TEST_F(coordinator_test, a_flight_that_is_granted_after_the_deadline_is_abandoned) {
  start();
  cache_->hangs = true;
  cache_->answer.ticket = 4;
  send(job(1, 100ms));
  advance(100ms);
  caf::anon_send(shard_, tick_atom::value);
  settle();
  ASSERT_EQ(cache_->abandoned.size(), 1U);
  EXPECT_EQ(cache_->abandoned[0].key, cache_->lookups.at(0).key);
  EXPECT_EQ(cache_->abandoned[0].ticket, 4U);
  EXPECT_TRUE(stages_->jobs.empty());
}

TEST_F(coordinator_test, a_revalidation_that_is_rejected_abandons_its_flight) {
  start();
  auto expired = job(1, 0ns);
  send(expired);
  EXPECT_TRUE(cache_->lookups.empty());
  EXPECT_TRUE(cache_->abandoned.empty()) << "this request leads no flight";
  expired.cache_ticket = 9;
  send(expired);
  ASSERT_EQ(cache_->abandoned.size(), 1U);
  EXPECT_EQ(cache_->abandoned[0].ticket, 9U);
}

TEST_F(coordinator_test,
       a_revalidation_has_the_whole_budget_and_abandons_its_flight_if_it_is_late) {
  start();
  send(job(1));
  cache_->answer.ticket = 9;
  stages_->hangs = {stage_id::grammar};
  const auto delayed = job(2, 100ms);
  advance(30ms);
  const auto stale = send(delayed)->value.value();
  EXPECT_EQ(stale->budget, 100ms);
  EXPECT_EQ(stale->elapsed, 30ms);
  EXPECT_EQ(jobs_of(stage_id::grammar).at(1).deadline, now() + 100ms);
  advance(100ms);
  ASSERT_EQ(cache_->abandoned.size(), 1U);
  EXPECT_EQ(cache_->abandoned[0].key, cache_->entry->first);
  EXPECT_EQ(cache_->abandoned[0].ticket, 9U);
}

TEST_F(coordinator_test, an_expired_answer_ages_while_its_request_runs_and_is_not_cached_again) {
  start();
  cache_->answer.last_resort = send(job(1))->value.value();
  cache_->answer.last_resort_age = 20min;
  cache_->entry.reset();
  stages_->hangs = {stage_id::grammar};
  const auto delayed = job(2, 100ms);
  advance(30ms);
  const auto reply = send(delayed);
  advance(70ms);
  const auto result = reply->value.value();
  EXPECT_EQ(result->age, 20min + 67'500us);
  EXPECT_EQ(result->elapsed, 97'500us);
  EXPECT_EQ(result->budget, 100ms);
  EXPECT_FALSE(cache_->entry);
}

TEST_F(coordinator_test, an_entry_of_another_mode_is_neither_an_answer_nor_a_fallback) {
  start();
  cache_->answer.result = cache_->answer.last_resort = send(job(1))->value.value();
  stages_->rejection = error{errc::unavailable, "nobody is there"};
  auto accurate = job(2);
  accurate.request.mode = quality_mode::accurate;
  EXPECT_EQ(send(accurate)->code(), errc::unavailable);
}

TEST_F(coordinator_test, an_error_of_the_input_is_not_cached_if_another_stage_has_a_result) {
  start();
  stages_->edit_run = [](stage_run& run) {
    if (run.stage == stage_id::grammar) run.error = {errc::bad_input, "no such bytes"};
  };
  EXPECT_TRUE(send(job())->value.value()->partial);
  EXPECT_TRUE(cache_->inserts.empty());
}

TEST_F(coordinator_test,
       an_error_of_the_input_is_cached_although_the_caller_gets_an_expired_answer) {
  start();
  cache_->answer.last_resort = send(job(1))->value.value();
  cache_->entry.reset();
  stages_->rejection = error{errc::bad_input, "no such bytes"};
  EXPECT_EQ(send(job(2))->value.value()->fallback_used, fallback::cached);
  EXPECT_EQ(cache_->inserts.at(1).result, nullptr);
  EXPECT_EQ(cache_->inserts.at(1).error, stages_->rejection);
}

}  // namespace
}  // namespace troupe::test
